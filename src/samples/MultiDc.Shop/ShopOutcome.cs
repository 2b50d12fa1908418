namespace MultiDc.Shop;

/// <summary>The outcome of a request that was decided.</summary>
internal enum ShopOutcome
{
    /// <summary>The change is stored in a majority of datacenters.</summary>
    Done,

    /// <summary>The stock does not have that many free.</summary>
    NotEnough,

    /// <summary>The cart does not have that many.</summary>
    NotInCart,

    /// <summary>The cart is checked out, so it cannot change.</summary>
    CheckedOut,

    /// <summary>The cart is empty, so it cannot be checked out.</summary>
    NothingInCart,

    /// <summary>The request id was already used with another quantity.</summary>
    OtherRequest,

    /// <summary>The article's value would become too large for MultiDc.</summary>
    Full,
}

/// <summary>How a request changes a value.</summary>
/// <param name="Outcome">The outcome.</param>
/// <param name="Value">The new value, or the old one if nothing changes.</param>
[GenerateSerializer, Immutable]
internal readonly record struct Change<T>([property: Id(0)] ShopOutcome Outcome, [property: Id(1)] T Value);
