namespace MultiDc.Consul.Tests.InMemory;

/// <summary>Gives each test a gateway of its own over MultiDc in memory.</summary>
public abstract class MemoryTests : IAsyncLifetime
{
    private protected MemoryGateway Memory { get; private set; } = null!;

    private protected Api Api => Memory.Api;

    public async Task InitializeAsync() => Memory = await MemoryGateway.StartAsync();

    public async Task DisposeAsync() => await Memory.DisposeAsync();
}
