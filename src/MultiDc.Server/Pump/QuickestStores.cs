using System.Collections.Immutable;

namespace MultiDc.Server.Pump;

/// <summary>
/// For each set of stores, the order in which they have last answered a leader of this silo. Shards whose followers are on the same stores
/// use the same order, so their appends share a parcel and a flush. It is a hint, and any thread may use it.
/// </summary>
internal sealed class QuickestStores
{
    // Sets may push each other out. Then their shards choose for themselves, until the next answers.
    private readonly Ranking?[] rankings = new Ranking?[1024];

    /// <summary>Notes an order, the quickest store first.</summary>
    public Ranking Publish(ImmutableArray<Guid> stores)
    {
        var ranking = new Ranking(stores.Aggregate(0, static (set, store) => set ^ store.GetHashCode()), stores);
        Volatile.Write(ref rankings[(uint)ranking.Set % rankings.Length], ranking);
        return ranking;
    }

    /// <summary>The latest order of the same stores.</summary>
    public Ranking Latest(Ranking known) =>
        Volatile.Read(ref rankings[(uint)known.Set % rankings.Length]) is { } latest && latest.Set == known.Set ? latest : known;

    /// <param name="Set">A hash of the stores that does not depend on their order.</param>
    /// <param name="Stores">The quickest first.</param>
    internal sealed record Ranking(int Set, ImmutableArray<Guid> Stores);
}
