using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using MultiDc.Consul.Services;
using MultiDc.Routing.Links;

namespace MultiDc.Consul.Discovery;

/// <summary>
/// Gives <c>Microsoft.Extensions.ServiceDiscovery</c> the endpoints of services. That drops a provider after some idle seconds. The copies
/// stay here, so that an application still finds its services while MultiDc has no majority.
/// </summary>
internal sealed partial class EndpointProviders(Store store, IOptions<ServiceDiscoveryOptions> options, ILogger<EndpointProviders> logger)
    : IServiceEndpointProviderFactory, IDisposable
{
    // Each has a watch.
    private const int MaxServices = 1024;

    private readonly ConcurrentDictionary<string, Lazy<FollowedService>> copies = new();
    private readonly CancellationTokenSource stopping = new();

    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        provider = null;
        var name = query.ServiceName;
        if (name.AsSpan().ContainsAny('.', ':') || name == "localhost")
        {
            return false;
        }

        if (copies.Count >= MaxServices && !copies.ContainsKey(name))
        {
            LogTooMany(logger, name, MaxServices);
            return false;
        }

        var schemes = options.Value.ApplyAllowedSchemes(query.IncludedSchemes);
        if (schemes.Count == 0 && !options.Value.AllowAllSchemes)
        {
            return false;
        }

        provider = new Provider(query, [.. schemes], copies.GetOrAdd(name, _ => new(() => Follow(name))).Value, store);
        return true;
    }

    public void Dispose() => stopping.Cancel();

    // False if this process reaches all datacenters on its own machine.
    private static bool IsOnNetwork(IDatacenterLinks? links) => links is not null && links.Datacenters
        .SelectMany(one => links.TryGetLink(one, out var link) ? link.Gateways : [])
        .Any(static gateway => !(Uri.TryCreate($"tcp://{gateway}", UriKind.Absolute, out var uri) && uri.IsLoopback));

    private FollowedService Follow(string name)
    {
        var copy = new FollowedService(store, name, logger, stopping.Token);
        _ = Task.Run(copy.RunAsync);
        return copy;
    }

    [LoggerMessage(
        7107, LogLevel.Warning, "Service {Name} is not looked up in MultiDc, because this process follows {Most} others already")]
    private static partial void LogTooMany(ILogger logger, string name, int most);

    private sealed class Provider(ServiceEndpointQuery query, string[] schemes, FollowedService copy, Store store)
        : IServiceEndpointProvider
    {
        public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
        {
            await copy.Tried.WaitAsync(cancellationToken).ConfigureAwait(false);
            var (all, changed) = copy.Read();
            Array.ForEach(changed, endpoints.AddChangeToken);
            var isOnNetwork = IsOnNetwork(store.Client.Links);

            // A name such as _admin.orders asks for the instances with that tag. An instance with a warning serves only if no other does.
            // Those whose results have only expired are the last resort: after an outage of MultiDc, all are.
            // Of https+http://orders, the first scheme with instances wins, and an instance that names none gets the last one.
            var best = (from instance in all
                        from offer in OffersOf(instance.Registration)
                        let rank = Array.FindIndex(schemes, one => one.Equals(offer.Scheme, StringComparison.OrdinalIgnoreCase))
                        where offer.Port > 0
                            && instance.Checks().All(static check => check.Result?.Status != CheckStatus.Critical)
                            && (schemes.Length == 0 || rank >= 0)
                            && (string.IsNullOrEmpty(query.EndpointName)
                                || instance.Registration.Tags.Contains(query.EndpointName, StringComparer.OrdinalIgnoreCase))
                        let endpoint = EndpointOf(new(instance, null), offer.Scheme, offer.Port)
                        where endpoint is not null
                        let isSilent = instance.Status == CheckStatus.Critical
                        let isFar = instance.Registration.Datacenter != store.Datacenter
                        where !isFar || new PlacedInstance(instance, null).CanFillIn(isOnNetwork)
                        let isDoubtful = isFar && !new PlacedInstance(instance, null).CanFillIn(isOnNetwork: true)
                        group endpoint by (isSilent, isDoubtful, rank, isFar, instance.Status))
                .MinBy(static same => same.Key);
            foreach (var endpoint in best?.AsEnumerable() ?? [])
            {
                var features = new FeatureCollection();
                features.Set<IServiceEndpointProvider>(this);
                endpoints.Endpoints.Add(ServiceEndpoint.Create(endpoint, features));
            }
        }

        public ValueTask DisposeAsync() => default;

        public override string ToString() => "MultiDc";

        private IEnumerable<(string Scheme, int Port)> OffersOf(Registration instance)
        {
            yield return (instance.Meta.GetValueOrDefault("scheme") ?? schemes.LastOrDefault("http"), instance.Port);
            if (schemes.Length > 0 && ushort.TryParse(instance.Meta.GetValueOrDefault(SelfRegistration.HttpsPort), out var port))
            {
                yield return ("https", port);
            }
        }

        private static EndPoint? EndpointOf(PlacedInstance placed, string scheme, int port) =>
            Uri.CheckHostName(placed.Address) != UriHostNameType.Unknown && Uri.CheckSchemeName(scheme)
                && ServiceEndpoint.TryParse(new UriBuilder(scheme, placed.Address, port).Uri.ToString(), out var parsed)
                ? parsed.EndPoint : null;
    }
}
