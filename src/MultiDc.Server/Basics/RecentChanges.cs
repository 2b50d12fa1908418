using MultiDc.Grains;

namespace MultiDc.Server.Basics;

/// <summary>The last changes that led to a snapshot.</summary>
/// <param name="After">The list has all changes after this revision.</param>
/// <param name="Revisions">The changes, in order, up to the snapshot's last index.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.RecentChanges")]
internal sealed record RecentChanges([property: Id(0)] Revision After, [property: Id(1)] List<WatchedRevision> Revisions)
{
    /// <summary>How much of them travels with a snapshot.</summary>
    public const int BytesWithSnapshot = 256 * 1024;

    /// <summary>False if parts of transactions may be untold.</summary>
    [Id(2)]
    public bool TellsTransactions { get; init; }

    /// <summary>The bytes of keys and values.</summary>
    public long CountBytes() =>
        Revisions.SelectMany(static each => each.Events).Sum(static change => (long)change.Key.Length + (change.Entry?.Value.Length ?? 0));
}
