using MultiDc.OrleansProviders;

namespace MultiDcApp._1.Web;

/// <summary>A cart as a query has found it.</summary>
public sealed record FoundCart(string User, List<string> Items);

/// <summary>Finds carts by their stored state, without activating their grains.</summary>
public static class CartQueries
{
    /// <summary>Every write of a cart updates this index. If you change the selector, the index is built again.</summary>
    public static readonly GrainIndex<CartGrain, List<string>, int?> BySize = new("by-size", items => items.Count);

    /// <summary>Returns the ten carts with the most items, from all datacenters.</summary>
    public static async Task<List<FoundCart>> FindLargestAsync(IGrainQueries queries, CancellationToken cancellationToken) =>
        await queries.FindRangeAsync(BySize, from: 1, before: null, descending: true, cancellationToken: cancellationToken)
            .Take(10)
            .Select(cart => new FoundCart(cart.Id.Key.ToString(), cart.State))
            .ToListAsync(cancellationToken);
}
