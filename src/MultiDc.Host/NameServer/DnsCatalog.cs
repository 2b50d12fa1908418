using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Consul.Basics;
using MultiDc.Consul.Discovery;
using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Host.NameServer;

/// <summary>Keeps services and nodes in memory, and remembers the records of names until something changes.</summary>
/// <param name="store">The keyspace.</param>
/// <param name="zone">The labels of the domain.</param>
/// <param name="rights">Returns what queries may see now. Null if that is not known.</param>
/// <param name="isOnNetwork">False if all datacenters are on this machine.</param>
/// <param name="logger">The log.</param>
internal sealed partial class DnsCatalog(Store store, string[] zone, Func<Rights?> rights, bool isOnNetwork, ILogger logger)
{
    // Names and their records count alike.
    private const int MaxRemembered = 50_000;

    // Nothing tells when rights and distances change.
    private const int RememberedMilliseconds = 1000;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly ServiceCopy services = new(store, StoredKeys.Service);
    private readonly ServiceCopy nodes = new(store, StoredKeys.Node);
    private volatile Registry? ofOwnReplica;
    private volatile Generation? current;
    private int remembered;

    private sealed record Generation(CancellationToken[] Changes, long EndsAtMilliseconds, DnsLookup Lookup)
    {
        public ConcurrentDictionary<DnsName, DnsRecords> Records { get; } = new();
    }

    public bool IsLoaded => RegistryOf(services) is not null && RegistryOf(nodes) is not null;

    public DnsRecords Find(DnsName name)
    {
        var known = current;
        if (known is null || Environment.TickCount64 >= known.EndsAtMilliseconds || Volatile.Read(ref remembered) > MaxRemembered
            || Array.Exists(known.Changes, static change => change.IsCancellationRequested) || (known.Lookup.Services is null && IsLoaded))
        {
            Volatile.Write(ref remembered, 0);
            current = known = new(
                [services.Changed, nodes.Changed], Environment.TickCount64 + RememberedMilliseconds,
                new(RegistryOf(services), RegistryOf(nodes), rights(), NearestFirst(), isOnNetwork));
        }

        if (!known.Records.TryGetValue(name, out var records))
        {
            known.Records[name] = records = known.Lookup.Find(name, zone);
            Interlocked.Add(ref remembered, 1 + records.Instances.Length);
        }

        return records;
    }

    /// <summary>Runs until it is cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var keyspace = new KeyspaceCheck(store);
        for (var level = LogLevel.Warning; !await TryAsync(() => keyspace.RequireAsync(stop), level); level = LogLevel.Debug)
        {
            await Task.Delay(RetryPause, stop);
        }

        await Task.WhenAll(
            Follower.RunAsync(store, services.Prefix, services, logger, stop), Follower.RunAsync(store, nodes.Prefix, nodes, logger, stop),
            StandInAsync(stop));
    }

    // A silo that starts without a majority has only its own replica.
    private async Task StandInAsync(CancellationToken stop)
    {
        await Task.Delay(RetryPause, stop);
        while (services.Registry is null || nodes.Registry is null)
        {
            await TryAsync(async () => ofOwnReplica = await ReadOwnReplicaAsync(stop), LogLevel.Debug);
            await Task.Delay(ofOwnReplica is null ? RetryPause : 5 * RetryPause, stop);
        }

        ofOwnReplica = null;
    }

    private async Task<Registry?> ReadOwnReplicaAsync(CancellationToken stop)
    {
        if (store.Client is not MultiDcClient client || await client.GetRingAsync(stop) is not { } ring
            || !ring.TryGetKeyspace(store.Keyspace, out var keyspace))
        {
            return null;
        }

        var registry = new Registry(0, new());
        foreach (var prefix in (string[])[services.Prefix, nodes.Prefix])
        {
            await foreach (var entry in client.BrowseAsync(keyspace, new(StoredKeys.Bytes(prefix), null, 1000, default), true, stop))
            {
                _ = Store.TextOf(entry.Key) is { } key ? registry.Set(key, entry, 0) : null;
            }
        }

        return registry;
    }

    private async Task<bool> TryAsync(Func<Task> work, LogLevel level)
    {
        try
        {
            await work();
            return true;
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            LogNotRead(logger, level, exception.Message);
            return false;
        }
    }

    private Registry? RegistryOf(ServiceCopy copy) =>
        copy.Problem?.Reason == RejectionReason.UnknownKeyspace ? null : copy.Registry ?? ofOwnReplica;

    // Steps of 5 ms keep the traffic from jumping between two datacenters that are about equally far.
    private string[] NearestFirst() => store.Client.Links is not { } links ? [store.Datacenter] :
    [
        .. links.Datacenters.OrderBy(one => one == links.Local ? -1
                : links.TryGetLink(one, out var link) && link is { IsUp: true, RoundTripTime: { } time } ? (int)(time.TotalMilliseconds / 5)
                : int.MaxValue)
            .Select(static one => one.Value),
    ];

    [LoggerMessage(EventId = 7120, Message = "DNS cannot read the services yet, and keeps retrying: {Reason}")]
    private static partial void LogNotRead(ILogger logger, LogLevel level, string reason);
}
