using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace MultiDc.OrleansStreams.Tests.Hosting;

/// <summary>Builds the services of silos and clients of the application "shop", without starting them.</summary>
public sealed class UnstartedHosts : IAsyncLifetime
{
    private readonly List<IHost> hosts = [];

    public InMemoryMultiDc Store { get; } = new();

    /// <summary>A silo with the provider "events".</summary>
    public IServiceProvider Default => field ??= Silo(static silo => silo.AddMultiDcStreams("events"));

    public IServiceProvider Silo(Action<ISiloBuilder> configure, params string[] settings) => Build(settings, host =>
    {
        host.Services.AddSingleton(Store.Client);
        host.UseOrleans(silo => configure(silo.UseLocalhostClustering().AddMultiDcGrainStorageAsDefault()));
    });

    public IServiceProvider Client(params string[] settings) =>
        Build(settings, static host => host.UseOrleansClient(static client => client.UseLocalhostClustering()));

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var host in hosts)
        {
            await ((IAsyncDisposable)host).DisposeAsync();
        }

        Store.Dispose();
    }

    private IServiceProvider Build(string[] settings, Action<HostApplicationBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine(["MultiDc:Application=shop", .. settings]);
        configure(builder);
        hosts.Add(builder.Build());
        return hosts[^1].Services;
    }
}
