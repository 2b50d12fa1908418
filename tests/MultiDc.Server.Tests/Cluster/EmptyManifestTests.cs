using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using Orleans.Configuration;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>An Orleans client that reloads its cluster's manifest while the only silo stops knows no grains afterwards.</summary>
[Trait("Tier", "cluster")]
public sealed class EmptyManifestTests : IAsyncLifetime
{
    private const string East = "east";

    private static readonly TimeSpan Brief = TimeSpan.FromMilliseconds(500);

    private readonly LoneSilos silos = new();
    private readonly HeldStop stop = new();
    private IHost application = null!;
    private Task stopping = Task.CompletedTask;

    private IClusterClient Orleans => application.Services.GetRequiredService<IClusterClient>();

    public async Task InitializeAsync()
    {
        await silos.StartAsync(East, [East], more: silo => silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(stop));
        application = await silos.StartApplicationAsync(East, static client =>
        {
            client.Configure<TypeManagementOptions>(static types => types.TypeMapRefreshInterval = TimeSpan.FromMilliseconds(100));
            client.Configure<GatewayOptions>(static gateways => gateways.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1));
        });
    }

    public async Task DisposeAsync()
    {
        stop.Released.TrySetResult();
        await stopping;
        await application.StopAsync();
        await ((IAsyncDisposable)application).DisposeAsync();
        await silos.DisposeAsync();
    }

    [Fact]
    public async Task Requests_do_not_throw_and_are_served_when_the_silo_is_back()
    {
        // The client learns the ring, but has not called a replica yet.
        var client = application.Services.GetRequiredService<IMultiDcClient>();
        await silos.UntilAsync(
            "the ring is known", () => client.GetRingAsync(), static ring => ring?.TryGetKeyspace("default", out _) == true);
        await EmptyTheManifestAsync();
        await client.GetAsync("default", "key", Brief);

        stop.Released.SetResult();
        await stopping;
        await silos.StartAsync(East, [East]);
        await silos.UntilAsync("a write is applied", () => client.PutAsync("default", "key", "value"), static write => write is Applied);
    }

    [Fact]
    public async Task A_link_without_remembered_types_counts_as_not_connected()
    {
        var link = new SameClusterLink(new(East), new(Orleans), cluster: null);
        Assert.Throws<ArgumentException>(() => link.TryGetGrain<IFutureGrain>(East, out _));
        await EmptyTheManifestAsync();
        Assert.False(link.TryGetGrain<IReplicaGrain>(East, out _));
        Assert.False(link.TryGetGrain<IOperatorGrain>(East, out _));
    }

    private async Task EmptyTheManifestAsync()
    {
        stopping = silos.StopAsync(East);
        await stop.Reached.Task;
        await silos.UntilAsync(
            "Orleans has forgotten the grains", () => Task.FromResult(Record.Exception(() => Orleans.GetGrain<IPingGrain>(East))),
            static exception => exception is ArgumentException);
    }

    /// <summary>No silo implements it.</summary>
    public interface IFutureGrain : IGrainWithStringKey;
}
