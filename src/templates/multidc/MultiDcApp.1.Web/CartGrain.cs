namespace MultiDcApp._1.Web;

/// <summary>A user's shopping cart. A call can fail during a failover, so each method is safe to retry.</summary>
public interface ICartGrain : IGrainWithStringKey
{
    Task<CartView> ViewAsync();

    Task<CartView> AddAsync(string item);

    Task<CartView> RemoveAsync(string item);
}

/// <summary>The items of a cart, and the Orleans cluster in which its grain is active.</summary>
[GenerateSerializer]
public sealed record CartView(string[] Items, string Cluster);

/// <summary>An ordinary Orleans grain, which has one activation across all datacenters.</summary>
public sealed class CartGrain([PersistentState("cart")] IPersistentState<List<string>> cart, ILocalSiloDetails silo) : Grain, ICartGrain
{
    public Task<CartView> ViewAsync() => Task.FromResult(new CartView([.. cart.State], silo.ClusterId));

    public Task<CartView> AddAsync(string item) => SaveAsync([.. cart.State.Union([item])]);

    public Task<CartView> RemoveAsync(string item) => SaveAsync([.. cart.State.Except([item])]);

    private async Task<CartView> SaveAsync(List<string> items)
    {
        cart.State = items;
        try
        {
            // This returns when a majority of datacenters has the state on disk.
            await cart.WriteStateAsync();
        }
        catch
        {
            // The next call then reads the stored state, instead of showing a change that was not saved.
            DeactivateOnIdle();
            throw;
        }

        return await ViewAsync();
    }
}
