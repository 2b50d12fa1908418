namespace MultiDc.Traffic.Application;

/// <summary>A state with random content, so that compression gains no more than it would on real data.</summary>
internal sealed class Order
{
    public Guid Customer { get; set; }

    public int Changes { get; set; }

    public List<OrderLine> Lines { get; set; } = [];

    public static Order Create(int lines) => new()
    {
        Customer = Guid.NewGuid(),
        Lines = [.. Enumerable.Range(0, lines).Select(static _ => OrderLine.Create())],
    };
}

internal sealed class OrderLine
{
    public Guid Product { get; set; }

    public string Description { get; set; } = "";

    public int Quantity { get; set; }

    public decimal Price { get; set; }

    public DateTime AddedAt { get; set; }

    public static OrderLine Create() => new()
    {
        Product = Guid.NewGuid(),
        Description = Random.Shared.GetString("abcdefghijklmnopqrstuvwxyz    ", 32),
        Quantity = Random.Shared.Next(1, 10),
        Price = Random.Shared.Next(100, 100_000) / 100m,
        AddedAt = DateTime.UnixEpoch.AddSeconds(Random.Shared.Next()),
    };
}
