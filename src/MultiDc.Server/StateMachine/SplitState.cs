using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>A shard's part in a split. The numbers are stored.</summary>
internal enum ShardPhase : byte
{
    Serving = 0,

    /// <summary>A parent that serves, and marks the rows that change.</summary>
    Marking = 1,

    /// <summary>A parent that only serves reads, ends its transactions and renews leases.</summary>
    Sealed = 2,

    /// <summary>A parent whose children own its keys.</summary>
    Retired = 3,

    /// <summary>A child that only takes imports.</summary>
    Closed = 4,
}

/// <summary>How far a copy is. Pass 0 has all rows, and pass n those that were marked in round n.</summary>
/// <param name="Pass">All earlier ones are done.</param>
/// <param name="Row">The last row of the pass that is done. Empty: none.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.CopyPosition")]
internal readonly record struct CopyPosition([property: Id(0)] int Pass, [property: Id(1)] ReadOnlyMemory<byte> Row)
{
    public bool IsBefore(CopyPosition other) => Pass != other.Pass ? Pass < other.Pass : Row.Span.SequenceCompareTo(other.Row.Span) < 0;
}

/// <summary>A row of a parent. A value of null is a deletion.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.CopiedRow")]
internal readonly record struct CopiedRow([property: Id(0)] ReadOnlyMemory<byte> Key, [property: Id(1)] OptionalBytes SentValue)
{
    public CopiedRow(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? bytes)
        : this(key, new OptionalBytes(bytes))
    {
    }

    public ReadOnlyMemory<byte>? Value => SentValue.Bytes;
}

/// <summary>What a shard's state knows of splits.</summary>
/// <param name="Phase">Its part.</param>
/// <param name="Split">The last split that it has heard of: the incarnation of the children. Zero: none.</param>
/// <param name="Attempt">Of a parent: earlier attempts cannot seal it.</param>
/// <param name="Round">Of a parent: the round in which changes are marked.</param>
/// <param name="Position">Of a child: how far it is filled. Of a parent: up to where its marks are deleted.</param>
/// <param name="OpenedAt">The index that has opened it as a child. Zero: it never was one, or is closed.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SplitState")]
internal sealed record SplitState(
    [property: Id(0)] ShardPhase Phase, [property: Id(1)] ulong Split, [property: Id(2)] ulong Attempt, [property: Id(3)] int Round,
    [property: Id(4)] CopyPosition Position, [property: Id(5)] ulong OpenedAt)
{
    public static readonly SplitState None = new(ShardPhase.Serving, 0, 0, 0, default, 0);

    public bool IsServing => Phase <= ShardPhase.Marking;

    public bool IsMarking => Phase is ShardPhase.Marking or ShardPhase.Sealed;

    /// <summary>The state after a step, or the same object if the step is late or a repetition. Pure.</summary>
    public SplitState After(SplitCommand command, LogIndex index) => (command.Step, Phase) switch
    {
        (SplitStep.Round or SplitStep.Cancel, ShardPhase.Serving) when command.Split > Split => new(
            command.Step == SplitStep.Round ? ShardPhase.Marking : Phase, command.Split, command.Attempt, 1, default, OpenedAt),
        (SplitStep.Import, ShardPhase.Serving) when Split == 0 =>
            (this with { Phase = ShardPhase.Closed, Split = command.Split }).After(command, index),
        _ when command.Split != Split => this,
        (SplitStep.Round, ShardPhase.Marking) when command.Round == Round + 1 => this with { Round = command.Round },
        (SplitStep.Seal, _) when IsMarking && command.Attempt >= Attempt =>
            this with { Phase = ShardPhase.Sealed, Attempt = command.Attempt },

        // The children may have read the round that the seal has ended.
        (SplitStep.Unseal, _) when IsMarking && command.Attempt > Attempt =>
            this with { Phase = ShardPhase.Marking, Attempt = command.Attempt, Round = Round + 1 },
        (SplitStep.Cancel, _) when IsMarking => this with { Phase = ShardPhase.Serving },
        (SplitStep.Retire, ShardPhase.Sealed) => this with { Phase = ShardPhase.Retired },
        (SplitStep.Import, ShardPhase.Closed) when !Position.IsBefore(command.From) && Position.IsBefore(command.To) =>
            this with { Position = new(command.To.Pass, command.To.Row.ToArray()) },
        (SplitStep.Open, ShardPhase.Closed) => this with { Phase = ShardPhase.Serving, OpenedAt = index.Value },
        _ => this,
    };
}

/// <summary>The numbers are stored.</summary>
internal enum SplitStep : byte
{
    /// <summary>Ends the round before. The first one begins the marks.</summary>
    Round = 1,
    Seal = 2,
    Unseal = 3,
    Retire = 4,
    Cancel = 5,

    /// <summary>Deletes some marks of the rounds before the command's.</summary>
    Sweep = 6,
    Import = 7,
    Open = 8,
}

/// <summary>A step of a split. It needs no session, because a repetition changes nothing.</summary>
internal sealed record SplitCommand(SplitStep Step, ulong Split, ulong Attempt = 0, int Round = 0) : KeyValueCommand
{
    public CopyPosition From { get; init; }

    public CopyPosition To { get; init; }

    /// <summary>Of an import: the child's rows between the two positions, which are of one pass.</summary>
    public ImmutableArray<CopiedRow> Rows { get; init; } = [];
}

/// <summary>A shard's state of splits, a mark, or a step in its log.</summary>
internal sealed record StoredSplit(string Text) : StoredContent;
