namespace MultiDc.Shop;

/// <summary>The configuration section <c>Shop</c>. It is checked at start.</summary>
internal sealed class ShopOptions
{
    /// <summary>The keyspace of the shop's data. Default: <c>default</c>.</summary>
    public string Keyspace { get; set; } = "default";

    /// <summary>The time limit of a request, including a failover. After that, the answer is 503. Default: 3 s.</summary>
    public TimeSpan Patience { get; set; } = TimeSpan.FromSeconds(3);
}
