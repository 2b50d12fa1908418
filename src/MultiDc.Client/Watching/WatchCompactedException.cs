namespace MultiDc.Client;

/// <summary>
/// The watch cannot continue, because replicas no longer have the next changes in memory. Its token is too old, or its consumer too slow.
/// All batches before this exception are complete. Call <see cref="MultiDcKeyspace.ReadSnapshotAsync"/> with
/// <see cref="SnapshotOptions.RequireOneInstant"/> set to false, and start a new watch from its token.
/// </summary>
[GenerateSerializer, Alias("MultiDc.WatchCompactedException")]
public sealed class WatchCompactedException(ShardId shard, Revision asked, Revision oldest)
    : Exception($"shard {shard}: changes after revision {asked} were asked for, and only those after {oldest} are remembered; read the "
        + "state again and watch from there (ReadSnapshotAsync with RequireOneInstant = false, or 'multidc scan --for-watch')")
{
    /// <summary>The shard.</summary>
    [Id(0)]
    public ShardId Shard { get; } = shard;

    /// <summary>The watch needed the changes after this revision.</summary>
    [Id(1)]
    public Revision Asked { get; } = asked;

    /// <summary>The oldest revision after which a watch can continue.</summary>
    [Id(2)]
    public Revision Oldest { get; } = oldest;
}
