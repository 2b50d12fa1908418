using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using MultiDc.Routing.Compact;
using MultiDc.Routing.Tls;

namespace MultiDc.Routing.Links;

/// <summary>
/// Creates and owns the connections that the options describe. A silo can add others while it runs, and remove these again.
/// </summary>
internal sealed partial class DatacenterLinks : IDatacenterLinks, IAsyncDisposable
{
    private readonly DatacenterId[] configured;
    private readonly GatewaySurroundings surroundings;
    private readonly OwnCluster? ownCluster;
    private readonly Lock changing = new();

    // Never changed, only replaced: they are read for every call.
    private volatile FrozenDictionary<DatacenterId, IDatacenterLink> links;
    private volatile DatacenterId[] known;

    // Only in a client. Null in a silo, which connects to all datacenters itself.
    private readonly ConcurrentDictionary<DatacenterId, ClientLink>? clientLinks;

    /// <summary>Creates the connections of a silo, and starts to connect to every datacenter with gateways of its own.</summary>
    /// <param name="options">A valid topology.</param>
    /// <param name="grains">
    /// The grain factory of this process's own Orleans cluster, for the local datacenter and those without gateways. Null if this process
    /// is in no cluster, so that it connects to all datacenters through their gateways.
    /// </param>
    /// <param name="time">Pings and pauses.</param>
    /// <param name="metrics">Where the links tell how they are.</param>
    /// <param name="loggers">For the embedded clients too.</param>
    public DatacenterLinks(MultiDcTopologyOptions options, IGrainFactory? grains, TimeProvider time, LinkMetrics metrics, ILoggerFactory loggers)
        : this(options, grains, ConnectionSecurity.OfClient(options, time, metrics, loggers), time, metrics, loggers)
    {
    }

    /// <summary>The same with connections that are secured as the silo's others are.</summary>
    internal DatacenterLinks(
        MultiDcTopologyOptions options, IGrainFactory? grains, ConnectionSecurity security, TimeProvider time, LinkMetrics metrics,
        ILoggerFactory loggers, BodyRule? bodies = null)
        : this(
            options, grains,
            SurroundingsOf(options, options.ClusterId, security, time, metrics, loggers) with
            {
                Cpu = CpuPressure.OfProcess,
                Bodies = bodies,
            },
            isClient: false)
    {
    }

    internal DatacenterLinks(MultiDcTopologyOptions options, IGrainFactory? grains, GatewaySurroundings surroundings, bool isClient)
    {
        Local = new(options.Datacenter);
        known = configured = [.. options.Datacenters.Select(static d => new DatacenterId(d.Name))];
        Witnesses = [.. options.Datacenters.Where(static d => d.Witness).Select(static d => new DatacenterId(d.Name)).Order()];
        ChosenSystem? system = isClient ? new(options.Links, surroundings.Time, surroundings.Loggers.CreateLogger<ChosenSystem>()) : null;
        this.surroundings = surroundings with { IsClient = isClient, System = system, LocalDatacenter = options.Datacenter };
        ReportSharedGateways(options, surroundings.Loggers.CreateLogger<DatacenterLinks>());
        var references = grains is null ? null : new GrainReferences(grains);
        ownCluster = isClient && references is not null ? new(references, this.surroundings) : null;
        clientLinks = isClient ? new() : null;
        links = options.Datacenters.ToFrozenDictionary(
            static d => new DatacenterId(d.Name),
            d => references is not null && (d.Name == options.Datacenter || d.Gateways.Count == 0)
                ? (IDatacenterLink)new SameClusterLink(new(d.Name), references, ownCluster)
                {
                    MayHaveSilo = () => d.Name == options.Datacenter || MayHaveSiloIn(new(d.Name)),
                }
                : Connect(d));
    }

    /// <summary>
    /// Creates the connections of a client: to the datacenters of the options, and through these to all others of the system. It uses no
    /// datacenter of another system than the one that the options name.
    /// </summary>
    /// <param name="options">A valid topology; it need not list all datacenters.</param>
    /// <param name="grains">
    /// The application's own Orleans client, for the local datacenter and those without gateways. Null if there is none.
    /// </param>
    /// <param name="time">Pings and pauses.</param>
    /// <param name="metrics">Where the links tell how they are.</param>
    /// <param name="loggers">For the embedded clients too.</param>
    public static DatacenterLinks OfClient(
        MultiDcTopologyOptions options, IGrainFactory? grains, TimeProvider time, LinkMetrics metrics, ILoggerFactory loggers) =>
        OfClient(options, grains, ConnectionSecurity.OfClient(options, time, metrics, loggers), time, metrics, loggers);

    /// <summary>The same with connections that are secured as the application's others are.</summary>
    internal static DatacenterLinks OfClient(
        MultiDcTopologyOptions options, IGrainFactory? grains, ConnectionSecurity security, TimeProvider time, LinkMetrics metrics,
        ILoggerFactory loggers)
    {
        var named = options.ClusterId == MultiDcTopologyOptions.DefaultClusterId ? null : options.ClusterId;
        return new(options, grains, SurroundingsOf(options, named, security, time, metrics, loggers), isClient: true);
    }

    /// <inheritdoc/>
    public event Action? DatacentersChanged;

    /// <inheritdoc/>
    public DatacenterId Local { get; }

    /// <inheritdoc/>
    public IReadOnlyList<DatacenterId> Datacenters
    {
        get
        {
            if (clientLinks is not null)
            {
                FollowReports();
            }

            return known;
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<DatacenterId> FoundingDatacenters => clientLinks is null ? configured : Datacenters;

    /// <inheritdoc/>
    public ImmutableArray<DatacenterId> Witnesses { get; }

    /// <inheritdoc/>
    public ConnectionSecurity? Security => surroundings.Security;

    /// <summary>False if another datacenter of a stretched cluster is known to have no silo. A client cannot know that.</summary>
    internal Func<DatacenterId, bool> MayHaveSiloIn { get; init; } = static _ => true;

    /// <inheritdoc/>
    public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link)
    {
        var isListed = links.TryGetValue(datacenter, out link);
        if (clientLinks is null)
        {
            return isListed;
        }

        // The connection to a datacenter that silos have reported stays. It shows whether the datacenter can be reached now.
        link = clientLinks.TryGetValue(datacenter, out var known) ? known
            : isListed || Datacenters.Contains(datacenter)
                ? clientLinks.GetOrAdd(datacenter, new ClientLink(datacenter, link, FindRelay))
            : null;
        return link is not null;
    }

    // Operators may have added datacenters, and removed others. While no silo reports anything, those that are known stay.
    private void FollowReports()
    {
        var reported = links.Values.SelectMany(static link => link.System?.Datacenters ?? []).ToHashSet();
        var before = known;
        if (reported.Count > 0 && (reported.Except(before).Any() || before.Except(configured).Any(one => !reported.Contains(one))))
        {
            known = [.. configured, .. before.Concat(reported).Distinct().Where(one => !configured.Contains(one)
                && reported.Contains(one))];
        }
    }

    /// <summary>Connects a silo to a datacenter that is not in its options.</summary>
    /// <returns>False if there is a datacenter with this name, which stays as it is.</returns>
    internal bool TryAdd(DatacenterOptions datacenter)
    {
        var name = new DatacenterId(datacenter.Name);
        lock (changing)
        {
            if (links.ContainsKey(name))
            {
                return false;
            }

            links = links.Append(new(name, Connect(datacenter))).ToFrozenDictionary();
            known = [.. known, name];
        }

        DatacentersChanged?.Invoke();
        return true;
    }

    /// <summary>Ends the connection to a datacenter that <see cref="TryAdd"/> has added.</summary>
    /// <returns>False if there is none with this name, or if it is in the options.</returns>
    internal async Task<bool> RemoveAsync(DatacenterId datacenter)
    {
        IDatacenterLink? removed;
        lock (changing)
        {
            if (configured.Contains(datacenter) || !links.TryGetValue(datacenter, out removed))
            {
                return false;
            }

            known = [.. known.Where(one => one != datacenter)];
            links = links.Where(one => one.Key != datacenter).ToFrozenDictionary();
        }

        DatacentersChanged?.Invoke();
        await ((RemoteClusterLink)removed).DisposeAsync().ConfigureAwait(false);
        return true;
    }

    /// <summary>Connects to a datacenter that need not be one of <see cref="Datacenters"/>. The caller disposes of the result.</summary>
    internal RemoteClusterLink Connect(DatacenterOptions datacenter) => new(datacenter, surroundings);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        var remote = links.Values.OfType<RemoteClusterLink>();
        await Task.WhenAll(remote.Select(static link => link.DisposeAsync().AsTask())).ConfigureAwait(false);
        if (ownCluster is not null)
        {
            await ownCluster.DisposeAsync().ConfigureAwait(false);
        }

        surroundings.Security?.Dispose();
    }

    private static GatewaySurroundings SurroundingsOf(
        MultiDcTopologyOptions options, string? clusterId, ConnectionSecurity security, TimeProvider time, LinkMetrics metrics,
        ILoggerFactory loggers) =>
        new(clusterId, options.ClusterId, options.Links, time, metrics, loggers, MachineNameResolver.Instance) { Security = security };

    // A silo closes connections that are meant for another datacenter, mostly before it has said whose it is. So the options are compared.
    private static void ReportSharedGateways(MultiDcTopologyOptions options, ILogger logger)
    {
        var shared = options.Datacenters
            .SelectMany(static datacenter => datacenter.Gateways.Distinct(), static (datacenter, gateway) => (datacenter, gateway))
            .GroupBy(static listed => listed.gateway, static listed => listed.datacenter)
            .Where(static listed => listed.DistinctBy(static datacenter => datacenter.OrleansClusterId ?? datacenter.Name).Count() > 1);
        foreach (var gateway in shared)
        {
            LogSharedGateway(logger, string.Join(" and ", gateway.Select(static datacenter => datacenter.Name)), gateway.Key);
        }
    }

    // The local datacenter if it can forward requests, otherwise the nearest one that can.
    private Relay? FindRelay(DatacenterId datacenter) => RelayChoice.Find(links.Values, datacenter, Local);

    [LoggerMessage(
        3011, LogLevel.Error, "Datacenters {Datacenters} have the same gateway {Gateway} in the options. It belongs to only one of them")]
    private static partial void LogSharedGateway(ILogger logger, string datacenters, string gateway);
}
