using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Routing.Bulk;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Splits;

/// <summary>Asks a shard's leader for its part in a split.</summary>
/// <param name="Command">A <see cref="SplitCommand"/> that it logs first. Empty: none.</param>
/// <param name="From">A parent also returns the rows after this position, if their round has ended.</param>
/// <param name="MaxRows">The most rows of that page.</param>
/// <param name="MaxBytes">The page ends with the row that reaches this size.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SplitRequest")]
internal sealed record SplitRequest(
    [property: Id(0)] ReadOnlyMemory<byte> Command = default, [property: Id(1)] CopyPosition? From = null,
    [property: Id(2)] int MaxRows = 0, [property: Id(3)] int MaxBytes = 0) : SplitMessage, ICopyRequest
{
    // Later passes copy only recent changes, and writers wait for the last one.
    public CallLoad Weigh() => new(CallKind.Copy, Command.Length, default) { ReplyBytes = From?.Pass == 0 ? MaxBytes : 0 };
}

/// <summary>A shard at a moment after the request came. Keys and bytes are null while it counts them.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.SplitReply")]
internal sealed record SplitReply(
    [property: Id(0)] SplitState State, [property: Id(1)] ulong Revision, [property: Id(2)] long? Keys, [property: Id(3)] long? Bytes)
    : SplitMessage
{
    // About what a row has besides key and value.
    private const int RowHeaderBytes = 26;

    /// <summary>Where <see cref="Rows"/> end. Null if there is no page.</summary>
    [Id(4)]
    public CopyPosition? To { get; init; }

    [Id(5)]
    public ImmutableArray<CopiedRow> Rows { get; init; } = [];

    public long? RowBytes => Bytes + (Keys * RowHeaderBytes);
}
