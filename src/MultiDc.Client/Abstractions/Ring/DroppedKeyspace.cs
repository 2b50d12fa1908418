namespace MultiDc.Ring;

/// <summary>A keyspace that was dropped and can still be restored. Its replicas do not run, and their data stay in the stores.</summary>
/// <param name="Keyspace">The keyspace as it was.</param>
/// <param name="DroppedIn">
/// The ring's version that dropped it. It identifies the drop, because several dropped keyspaces can have the same name.
/// </param>
/// <param name="DroppedAt">When it was dropped, by the clock of the silo that did it. Nothing depends on this time.</param>
/// <param name="HoursLeft">
/// How many hours are left until it is erased. Silos count them one by one, so a clock that jumps cannot end them early.
/// </param>
[GenerateSerializer, Immutable, Alias("MultiDc.DroppedKeyspace")]
public sealed record DroppedKeyspace(
    [property: Id(0)] KeyspaceDescriptor Keyspace, [property: Id(1)] RingVersion DroppedIn, [property: Id(2)] DateTimeOffset DroppedAt,
    [property: Id(3)] int HoursLeft)
{
    /// <summary>How many hours a dropped keyspace can be restored.</summary>
    public const int Hours = 24;

    /// <summary>The greatest number of dropped keyspaces that are kept at the same time. The next drop erases the oldest.</summary>
    public const int MaxCount = 100;

    /// <summary>The greatest size of the split points of all that are kept. The ring is one value of limited size.</summary>
    internal const int MaxSplitBytes = 256 * 1024;
}
