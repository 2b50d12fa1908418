using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Consul;
using MultiDc.Consul.Basics;
using MultiDc.Host.Consul;
using MultiDc.Server.Access;
using MultiDc.Server.Ring;

namespace MultiDc.Host.NameServer;

/// <summary>DNS of <c>multidc run</c> and of the playground.</summary>
internal static class DnsFace
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestLoadWait = TimeSpan.FromSeconds(15);

    /// <summary>Serves until the silo is told to stop.</summary>
    /// <exception cref="CommandLine.CommandException">The port cannot be opened.</exception>
    public static async Task RunAsync(
        DnsOptions options, IServiceProvider silo, IPAddress siloAddress, TextWriter output, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(
            cancellationToken, silo.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
        var keyspace = silo.GetRequiredService<IConfiguration>()[$"{ConsulApiOptions.Section}:Keyspace"]
            ?? ConsulApiOptions.DefaultKeyspace;
        var (keeper, view) = (silo.GetRequiredService<AccessKeeper>(), silo.GetRequiredService<RingView>());
        var logger = silo.GetRequiredService<ILoggerFactory>().CreateLogger("MultiDc.Dns");
        var store = StoreOf(silo.GetRequiredService<IMultiDcClient>(), keyspace);
        var catalog = new DnsCatalog(store, options.Zone, RightsNow, !IPAddress.IsLoopback(siloAddress), logger);
        using var port = Open(options, catalog, siloAddress, silo.GetRequiredService<IMeterFactory>().Create("MultiDc"), logger);
        var serving = Task.WhenAll(ReadAsync(port.Endpoint), port.RunAsync(stop.Token));
        await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (serving.IsCanceled ? Task.CompletedTask : serving);

        Rights? RightsNow() => keeper.Mode != AccessMode.Enforce ? Rights.OfAnybody : !keeper.IsReady ? null
            : Rights.Of(keeper.Policy.Describe(keeper.Mode, options.User), keyspace);

        // Scripts send their first query when the silo says that DNS is there.
        async Task ReadAsync(IPEndPoint endpoint)
        {
            while (view.Ring.Version == default)
            {
                await Task.Delay(Period, stop.Token);
            }

            var reading = catalog.RunAsync(stop.Token);
            for (var waited = TimeSpan.Zero; !catalog.IsLoaded && waited < LongestLoadWait; waited += Period)
            {
                await Task.Delay(Period, stop.Token);
            }

            var what = keeper.Mode == AccessMode.Enforce ? $"the services that user {options.User} may read" : "all services";
            await output.WriteLineAsync(
                $"DNS is at {endpoint}{(IPAddress.IsLoopback(endpoint.Address) ? "" : $", where everybody can find {what}")}");
            await output.FlushAsync(stop.Token);
            await reading;
        }
    }

    /// <summary>Serves through a client, so it outlives each datacenter. It opens the port before it returns.</summary>
    /// <exception cref="CommandLine.CommandException">The port cannot be opened.</exception>
    public static Task RunAsync(IPEndPoint endpoint, IMultiDcClient client, CancellationToken stop)
    {
        var (options, store) = (new DnsOptions { Address = $"{endpoint}" }, StoreOf(client, ConsulApiOptions.DefaultKeyspace));
        var catalog = new DnsCatalog(store, options.Zone, static () => Rights.OfAnybody, isOnNetwork: false, NullLogger.Instance);
        return Task.WhenAll(
            Open(options, catalog, IPAddress.Loopback, null, NullLogger.Instance).RunAsync(stop), catalog.RunAsync(stop),
            Task.Delay(Timeout.Infinite, stop));
    }

    private static Store StoreOf(IMultiDcClient client, string keyspace) =>
        new(client, keyspace, new MultiDcRegistryOptions().RequestTimeout);

    private static DnsPort Open(DnsOptions options, DnsCatalog catalog, IPAddress siloAddress, Meter? meter, ILogger logger)
    {
        var address = options.Endpoint.Address;
        var isWildcard = address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
        var responder = new DnsResponder(options.Zone, catalog.Find) { OwnAddress = isWildcard ? siloAddress : address };
        return new(options.Endpoint, responder, new(options.MaxQueriesPerSecond, TimeProvider.System), meter, logger);
    }
}
