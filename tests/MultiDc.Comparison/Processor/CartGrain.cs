namespace MultiDc.Comparison.Processor;

[Alias("MultiDc.Comparison.ICartGrain")]
internal interface ICartGrain : IGrainWithStringKey
{
    /// <summary>Returns the name of its silo, and does nothing else.</summary>
    Task<string> GetSiloAsync();

    /// <summary>Writes about 20 kB of JSON, in which one quantity differs from the last write.</summary>
    Task ChangeAsync();
}

internal sealed class Cart
{
    public List<CartLine> Lines { get; set; } = [];
}

internal sealed class CartLine
{
    public Guid Product { get; set; }

    public string Description { get; set; } = "";

    public int Quantity { get; set; }

    public decimal Price { get; set; }

    public DateTime AddedAt { get; set; }
}

internal sealed class CartGrain([PersistentState("cart")] IPersistentState<Cart> cart, ILocalSiloDetails silo) : Orleans.Grain, ICartGrain
{
    private const int Lines = 78;

    public Task<string> GetSiloAsync() => Task.FromResult(silo.Name);

    public Task ChangeAsync()
    {
        var lines = cart.State.Lines;
        while (lines.Count < Lines)
        {
            lines.Add(CreateLine());
        }

        lines[Random.Shared.Next(lines.Count)].Quantity++;
        return cart.WriteStateAsync();
    }

    private static CartLine CreateLine() => new()
    {
        Product = Guid.NewGuid(),
        Description = Random.Shared.GetString("abcdefghijklmnopqrstuvwxyz    ", 32),
        Price = Random.Shared.Next(100, 100_000) / 100m,
        AddedAt = DateTime.UnixEpoch.AddSeconds(Random.Shared.Next()),
    };
}
