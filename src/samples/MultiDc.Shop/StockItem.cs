using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace MultiDc.Shop;

/// <summary>
/// An article with its deliveries, and its quantity in each cart. All this is one value, so one write decides who gets the last one.
/// <para>
/// Each change leaves a permanent mark: a request id, or that a cart is checked out. So a repeated request changes nothing.
/// </para>
/// </summary>
/// <param name="Deliveries">The quantity of each delivery, by request id.</param>
/// <param name="Lines">The line of each cart.</param>
internal sealed record StockItem(ImmutableDictionary<string, int> Deliveries, ImmutableDictionary<string, CartLine> Lines)
{
    public static readonly StockItem None = new(ImmutableDictionary<string, int>.Empty, ImmutableDictionary<string, CartLine>.Empty);

    /// <summary>The number of articles, including those in carts.</summary>
    [JsonIgnore]
    public long Count => Deliveries.Values.Sum(static count => (long)count) - Lines.Values.Where(static line => line.Bought).Sum(static line => line.Count);

    [JsonIgnore]
    public long InCarts => Lines.Values.Where(static line => !line.Bought).Sum(static line => line.Count);

    [JsonIgnore]
    public long Free => Count - InCarts;

    public CartLine LineOf(string cart) => Lines.GetValueOrDefault(cart, CartLine.None);

    /// <summary>Adds or removes articles. Those in carts cannot be removed.</summary>
    public Change<StockItem> WithDelivery(string requestId, int count) =>
        Deliveries.TryGetValue(requestId, out var made) ? Again(made, count)
        : Free + count < 0 ? new(ShopOutcome.NotEnough, this)
        : new(ShopOutcome.Done, this with { Deliveries = Deliveries.Add(requestId, count) });

    /// <summary>Puts articles into a cart, or takes them out.</summary>
    public Change<StockItem> WithLine(string cart, string requestId, int count)
    {
        var line = LineOf(cart);
        return line.Requests.TryGetValue(requestId, out var made) ? Again(made, count)
            : line.Bought ? new(ShopOutcome.CheckedOut, this)
            : line.Count + count < 0 ? new(ShopOutcome.NotInCart, this)
            : count > Free ? new(ShopOutcome.NotEnough, this)
            : new(ShopOutcome.Done, this with { Lines = Lines.SetItem(cart, line with { Requests = line.Requests.Add(requestId, count) }) });
    }

    /// <summary>Sells the line of a cart. An empty line is marked too, so that a late request finds it.</summary>
    public StockItem WithCheckedOut(string cart) =>
        LineOf(cart) is { Bought: false } line ? this with { Lines = Lines.SetItem(cart, line with { Bought = true }) } : this;

    private Change<StockItem> Again(int made, int count) => new(made == count ? ShopOutcome.Done : ShopOutcome.OtherRequest, this);
}

/// <summary>The quantity of an article in a cart, by request.</summary>
/// <param name="Requests">The quantity of each request, by request id.</param>
/// <param name="Bought">True if the cart is checked out.</param>
internal sealed record CartLine(ImmutableDictionary<string, int> Requests, bool Bought)
{
    public static readonly CartLine None = new(ImmutableDictionary<string, int>.Empty, false);

    [JsonIgnore]
    public long Count => Requests.Values.Sum(static count => (long)count);
}
