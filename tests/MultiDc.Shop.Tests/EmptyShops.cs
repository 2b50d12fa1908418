namespace MultiDc.Shop.Tests;

/// <summary>A shop for each environment, shared by the tests that write nothing.</summary>
public sealed class EmptyShops : IAsyncLifetime
{
    internal Dictionary<string, RunningShop> ByEnvironment { get; } = [];

    public async Task InitializeAsync()
    {
        foreach (var environment in new[] { "Production", "Development" })
        {
            ByEnvironment[environment] = await RunningShop.StartAsync(environment: environment);
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var shop in ByEnvironment.Values)
        {
            await shop.DisposeAsync();
        }
    }
}
