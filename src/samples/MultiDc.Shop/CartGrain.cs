using System.Text.Json;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders;

namespace MultiDc.Shop;

/// <summary>A cart. The grain's key is its name.</summary>
internal interface ICartGrain : IGrainWithStringKey
{
    /// <summary>Returns what is stored now, whichever datacenter has written it.</summary>
    Task<Cart> GetAsync();

    Task<Change<Cart>> AddAsync(string article);

    Task<Change<Cart>> CloseAsync();
}

/// <summary>Each shop is an Orleans cluster of its own. A cart is active in only one of them, so it can answer from memory.</summary>
[GrainType("cart"), GlobalGrain]
internal sealed class CartGrain(
    [PersistentState("cart")] IPersistentState<StoredCart> stored, IMultiDcClient client, IOptions<ShopOptions> shop) : Grain, ICartGrain
{
    public async Task<Change<Cart>> AddAsync(string article) => await ApplyAsync((await GetAsync()).With(article));

    public async Task<Change<Cart>> CloseAsync() => await ApplyAsync((await GetAsync()).Closed());

    public async Task<Cart> GetAsync()
    {
        if (stored.RecordExists)
        {
            return new([.. stored.State.Articles], stored.State.CheckedOut);
        }

        // Shops before release 0.3.0 kept a cart under a plain key. It counts until the cart changes.
        var keyspace = client.Keyspace(shop.Value.Keyspace).WithReadLevel(ReadLevel.Linearizable);
        return await keyspace.GetStringAsync($"cart/{this.GetPrimaryKeyString()}") is { } json
            ? JsonSerializer.Deserialize<Cart>(json)!
            : Cart.None;
    }

    private async Task<Change<Cart>> ApplyAsync(Change<Cart> change)
    {
        if (change.Outcome != ShopOutcome.Done)
        {
            return change;
        }

        var before = stored.State;
        stored.State = new() { Articles = [.. change.Value.Articles], CheckedOut = change.Value.CheckedOut };
        try
        {
            await stored.WriteStateAsync();
            return change;
        }
        catch
        {
            // The next call must not build on what was not stored.
            stored.State = before;
            throw;
        }
    }
}

/// <summary>The state of a cart's grain. Its name and its members are a stored format.</summary>
[GenerateSerializer]
internal sealed class StoredCart
{
    [Id(0)]
    public string[] Articles { get; init; } = [];

    [Id(1)]
    public bool CheckedOut { get; init; }
}
