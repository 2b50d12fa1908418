using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.CommandLine;
using MultiDc.Comparison.Latency;
using Orleans.Configuration;

namespace MultiDc.Comparison.Interfaces;

/// <summary>The hosts and connections of one interface. They end before the next one begins, so that their idle work ends too.</summary>
/// <param name="application">A name that no other interface has.</param>
/// <param name="addresses">Of the servers and programs, by the names that infra/bench/interfaces.sh gives them.</param>
internal sealed class Stage(string application, IReadOnlyDictionary<string, string> addresses) : IAsyncDisposable
{
    private static int lastPort = 11700;

    private readonly Stack<Func<ValueTask>> endings = new();

    public string this[string name] =>
        addresses.GetValueOrDefault(name) ?? throw new CommandException(ExitCode.WrongUsage, $"{application} needs --address {name}=…");

    public static int NextPort() => Interlocked.Increment(ref lastPort);

    public T Keep<T>(T owned)
        where T : IAsyncDisposable
    {
        endings.Push(owned.DisposeAsync);
        return owned;
    }

    public T KeepDisposable<T>(T owned)
        where T : IDisposable
    {
        endings.Push(() =>
        {
            owned.Dispose();
            return ValueTask.CompletedTask;
        });
        return owned;
    }

    /// <summary>Starts a host whose configuration names MultiDc's servers. Of the benchmarks' grains, it has only the given ones.</summary>
    public async Task<IServiceProvider> StartHostAsync(Action<HostApplicationBuilder> configure, params Type[] grains)
    {
        var builder = ApplicationHost.CreateBuilder($"interfaces-{application}", this["multidc"], grains);
        builder.Logging.AddFilter("Orleans.Runtime.Silo", LogLevel.Error).AddFilter("Orleans.Runtime.Watchdog", LogLevel.Error);
        configure(builder);
        var host = builder.Build();
        await host.StartAsync();
        Keep((IAsyncDisposable)host);
        endings.Push(() => new(host.StopAsync()));
        return host.Services;
    }

    /// <summary>Starts a silo that is a cluster of its own, or joins that of <paramref name="primary"/>.</summary>
    public Task<IServiceProvider> StartSiloAsync(string cluster, Type grain, Action<ISiloBuilder> configure, IPEndPoint? primary = null)
    {
        var port = NextPort();
        return StartHostAsync(
            builder => builder.UseOrleans(silo => configure(silo
                .Configure<ClusterOptions>(options => options.ClusterId = cluster)
                .Configure<SiloMessagingOptions>(static messaging => messaging.WaitForMessageToBeQueuedForOutboundTime = TimeSpan.Zero)
                .UseDevelopmentClustering(primary ?? new(IPAddress.Loopback, port))
                .ConfigureEndpoints(IPAddress.Loopback, port, gatewayPort: 0))),
            grain);
    }

    /// <summary>Starts an application with a single silo.</summary>
    public async Task<IGrainFactory> StartGrainsAsync(Type grain, Action<ISiloBuilder> configure) =>
        (await StartSiloAsync("dc1", grain, configure)).GetRequiredService<IGrainFactory>();

    public async ValueTask DisposeAsync()
    {
        while (endings.TryPop(out var end))
        {
            await end();
        }
    }
}
