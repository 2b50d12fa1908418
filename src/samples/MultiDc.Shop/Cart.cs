using System.Collections.Immutable;

namespace MultiDc.Shop;

/// <summary>
/// A cart: the articles that were ever put into it, and whether it is checked out. The quantities are stored with each article, which
/// decides. The cart only helps to find its lines. Articles are never removed, and a checkout cannot be undone, see
/// <see cref="StockItem"/>.
/// </summary>
[GenerateSerializer, Immutable]
internal sealed record Cart(ImmutableHashSet<string> Articles, bool CheckedOut)
{
    public static readonly Cart None = new([], false);

    /// <summary>Adds an article to the cart.</summary>
    public Change<Cart> With(string article) => CheckedOut ? new(ShopOutcome.CheckedOut, this)
        : new(ShopOutcome.Done, Articles.Contains(article) ? this : this with { Articles = Articles.Add(article) });

    /// <summary>Closes the cart, so that no more articles can be added.</summary>
    public Change<Cart> Closed() => Articles.IsEmpty ? new(ShopOutcome.NothingInCart, this) : new(ShopOutcome.Done, CheckedOut ? this : this with { CheckedOut = true });
}
