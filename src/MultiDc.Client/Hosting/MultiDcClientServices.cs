using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client.Identity;
using MultiDc.Client.Locks;
using MultiDc.Client.OrleansInternals;
using MultiDc.Routing;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Routing.Tls;

namespace MultiDc.Client.Hosting;

/// <summary>
/// Registers the parts of a client. In a silo the client uses the silo's connections, in whatever order the two were added.
/// </summary>
internal static class MultiDcClientServices
{
    /// <summary>Describes problems of the client's own options. The datacenters' addresses are checked elsewhere.</summary>
    public static IEnumerable<string> Problems(MultiDcClientOptions options) =>
        WaitTime.Problems(options, "", nameof(options.DefaultTimeout), nameof(options.RingRefreshPeriod))
            .Concat(options.Router.Problems()).Concat(options.Watch.Problems()).Select(Named);

    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    /// <param name="options">The options.</param>
    /// <param name="further">Problems that were found elsewhere.</param>
    /// <param name="ignored">The settings that are ignored. They are no problem by themselves, but may explain one.</param>
    public static void Require(MultiDcClientOptions options, IEnumerable<string> further, IReadOnlyList<string> ignored)
    {
        string[] problems =
        [
            .. TopologyValidation.Problems(options).Select(Named),
            .. options.Tls.Problems(CertificateDemand.OfClient, TimeProvider.System.GetUtcNow()).Select(Named),
            .. Problems(options),
            .. further.Select(Named),
        ];
        Require(problems.Length == 0 ? problems : [.. ignored.Select(Named).Union(problems)]);
    }

    /// <summary>Checks the options of a client that is in no Orleans cluster of MultiDc.</summary>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    public static void RequireOutside(MultiDcClientOptions options)
    {
        var withoutGateways = options.Datacenters.Where(static datacenter => datacenter.Gateways.Count == 0)
            .Select(static datacenter =>
                $"datacenter '{datacenter.Name}' has no Gateways, which a client outside its Orleans cluster needs");
        Require(options, withoutGateways.Concat(options.IdleSecurity), options.Ignored);
    }

    public static OptionsValidationException Invalid(params string[] problems) =>
        new("MultiDc", typeof(MultiDcClientOptions), problems.Select(Named));

    /// <summary>Adds the client of a named connection string. Beside another client, one of the two systems would get all calls.</summary>
    public static void AddNamed(IServiceCollection services, string name, MultiDcClientOptions options)
    {
        RequireOutside(options);
        if (services.Any(static service => service.ServiceType == typeof(ClientSettings)))
        {
            throw SecondClient(name);
        }

        Add(services, options, options.Ignored, static _ => null);
        services.AddSingleton(new NamedClient(name));
    }

    /// <summary>Adds a client with its own connections.</summary>
    public static void Add(
        IServiceCollection services,
        MultiDcClientOptions options,
        IReadOnlyList<string> ignored,
        Func<IServiceProvider, IGrainFactory?> ownCluster)
    {
        services.TryAddSingleton(TimeProvider.System);
        services.AddSingleton(static provider => new LinkMetrics(provider.GetService<System.Diagnostics.Metrics.IMeterFactory>()));
        services.AddSingleton(provider => ConnectionSecurity.OfClient(
            options,
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<LinkMetrics>(),
            provider.GetRequiredService<ILoggerFactory>()));
        services.AddSingleton<IDatacenterLinks>(provider =>
        {
            var links = DatacenterLinks.OfClient(
                options,
                ownCluster(provider),
                provider.GetRequiredService<ConnectionSecurity>(),
                provider.GetRequiredService<TimeProvider>(),
                provider.GetRequiredService<LinkMetrics>(),
                provider.GetRequiredService<ILoggerFactory>());
            links.OwnSilos = provider.GetService<OwnSilos>();
            return links;
        });
        if (options.Tls.IsOn)
        {
            services.AddSingleton<ITicketSource>(static provider => new CertificateTickets(
                provider.GetRequiredService<IDatacenterLinks>(),
                () => LoginCertificate.Of(provider.GetRequiredService<ConnectionSecurity>().Files!.Current),
                provider.GetRequiredService<TimeProvider>(),
                provider.GetRequiredService<ILogger<CertificateTickets>>()));
        }

        services.AddSingleton(new ClientSettings(options, ignored));
        AddClient(services);
    }

    /// <summary>
    /// Adds a client to a silo, which adds its connections afterwards. Replaces a client that was added before, but keeps its options.
    /// </summary>
    public static void AddToSilo(IServiceCollection services, MultiDcClientOptions options)
    {
        services.RemoveAll<LinkMetrics>();
        services.RemoveAll<ConnectionSecurity>();
        services.RemoveAll<IDatacenterLinks>();
        services.RemoveAll<ClientLinks>();
        services.RemoveAll<ITicketSource>();
        services.RemoveAll<ShardRouterMetrics>();
        services.RemoveAll<ShardRouter>();
        services.RemoveAll<RingCache>();
        services.RemoveAll<MultiDcLocks>();
        services.RemoveAll<IMultiDcLocks>();
        services.RemoveAll<IMultiDcClient>();

        foreach (var known in services.Where(static service => service.ServiceType == typeof(ClientSettings)))
        {
            ((ClientSettings)known.ImplementationInstance!).Options.IsLocalByDefault = false;
        }

        services.TryAddSingleton(new ClientSettings(options, []));
        services.AddSingleton<SiloClient>();
        AddClient(services);
    }

    /// <summary>The client of the silo uses these options from now on.</summary>
    /// <exception cref="OptionsValidationException">The options are not valid. The exception lists all problems.</exception>
    public static void ConfigureInSilo(IServiceCollection services, MultiDcClientOptions options, IReadOnlyList<string> ignored)
    {
        Require([.. Problems(options)]);
        services.Replace(ServiceDescriptor.Singleton(new ClientSettings(options, ignored)));
    }

    private static void AddClient(IServiceCollection services)
    {
        if (services.FirstOrDefault(static service => service.ServiceType == typeof(NamedClient)) is { } named)
        {
            throw SecondClient(((NamedClient)named.ImplementationInstance!).Name);
        }

        Array.ForEach(MultiDcProviderExtensions.Fallbacks, fallback => services.Remove(fallback));
        services.AddHostedService<ClientSettingsReport>();
        services.AddSingleton(static provider => new ClientLinks(provider.GetService<ITicketSource>() is { } tickets
            ? new TicketedLinks(provider.GetRequiredService<IDatacenterLinks>(), tickets)
            : provider.GetRequiredService<IDatacenterLinks>()));
        services.AddSingleton(static provider => new ShardRouterMetrics(provider.GetService<System.Diagnostics.Metrics.IMeterFactory>()));
        services.AddSingleton(static provider => new ShardRouter(
            provider.GetRequiredService<ClientLinks>().Links,
            provider.GetRequiredService<ClientSettings>().Options.Router,
            provider.GetRequiredService<TimeProvider>(),
            Random.Shared.NextDouble,
            provider.GetRequiredService<ILogger<ShardRouter>>(),
            provider.GetRequiredService<ShardRouterMetrics>()));
        services.AddSingleton(static provider => new RingCache(
            provider.GetRequiredService<ClientLinks>().Links,
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<RingCache>>(),
            RefreshPeriodOf(provider.GetRequiredService<ClientSettings>().Options))
        {
            Ended = provider.GetRequiredService<ShardRouter>().Ended,
        });
        services.AddSingleton(static provider => new MultiDcLocks(
            provider.GetRequiredService<IMultiDcClient>(), provider.GetRequiredService<TimeProvider>(), Random.Shared.NextDouble));
        services.AddSingleton(static provider => provider.GetRequiredService<MultiDcLocks>().WithoutGuards());
        services.AddSingleton<IMultiDcClient>(static provider =>
        {
            var settings = provider.GetRequiredService<ClientSettings>();
            var logger = provider.GetRequiredService<ILogger<MultiDcClient>>();
            settings.LogIgnoredOnce(logger);
            CallPools.Bound(typeof(Grains.IReplicaGrain).Assembly.GetTypes(), logger);
            var client = new MultiDcClient(
                provider.GetRequiredService<ClientLinks>().Links,
                provider.GetRequiredService<RingCache>(),
                provider.GetRequiredService<ShardRouter>(),
                settings.Options,
                provider.GetRequiredService<TimeProvider>(),
                Random.Shared.NextDouble);

            // The container disposes of the client too, but many hosts are only stopped. At this point hosted services have stopped and
            // released their locks.
            provider.GetService<IHostApplicationLifetime>()?.ApplicationStopped.Register(client.Dispose);
            return client;
        });
    }

    // Returns null for no refresh at all.
    private static TimeSpan? RefreshPeriodOf(MultiDcClientOptions options) =>
        options.RingRefreshPeriod == Timeout.InfiniteTimeSpan ? null : options.RingRefreshPeriod;

    private static OptionsValidationException SecondClient(string name) => Invalid(
        $"AddMultiDcClient(\"{name}\") cannot be combined with UseMultiDc or another AddMultiDcClient: a host has one client without a "
        + $"key. Use AddKeyedMultiDcClient(\"{name}\")");

    private static string Named(string problem) => $"MultiDc options: {problem}";

    private static void Require(IReadOnlyCollection<string> problems)
    {
        if (problems.Count > 0)
        {
            throw new OptionsValidationException("MultiDc", typeof(MultiDcClientOptions), problems);
        }
    }

    /// <summary>Marks the client of a silo.</summary>
    internal sealed class SiloClient;

    /// <summary>Marks the client of a named connection string.</summary>
    private sealed record NamedClient(string Name);
}
