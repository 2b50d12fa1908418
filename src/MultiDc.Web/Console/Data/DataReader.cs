using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Identity;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Server.Access;
using MultiDc.Server.Ring;

namespace MultiDc.Web.Console.Data;

/// <summary>
/// Reads for one request of one visitor, and cannot write. It is a client of its own with the visitor's ticket, or with none. So replicas
/// check each read as they check those of other clients. The silo's own client may do everything, and is not used.
/// </summary>
internal sealed class DataReader : IDisposable
{
    /// <summary>How long a shard may take, before the visitor is told that no majority answers.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    // Each one can bring a value of the greatest size.
    private const int GetsAtOnce = 8;

    private readonly MultiDcClient client;
    private readonly AccessGate gate;
    private readonly RingSnapshot ring;
    private readonly Caller caller;

    /// <param name="silo">The services of the silo.</param>
    /// <param name="caller">The visitor.</param>
    public DataReader(IServiceProvider silo, Caller caller)
    {
        (this.caller, gate, ring) = (caller, silo.GetRequiredService<AccessGate>(), silo.GetRequiredService<RingView>().Ring);
        Time = silo.GetRequiredService<TimeProvider>();
        var links = silo.GetRequiredService<IDatacenterLinks>();
        links = caller.Holder is null ? links
            : new TicketedLinks(links, new VisitorTickets(silo.GetRequiredService<TicketIssuer>(), caller.Name));
        var options = new MultiDcClientOptions { DefaultTimeout = Patience };
        var router = new ShardRouter(
            links, options.Router, Time, Random.Shared.NextDouble, silo.GetRequiredService<ILogger<ShardRouter>>());
        client = new(links, silo.GetRequiredService<RingCache>(), router, options, Time, Random.Shared.NextDouble);
    }

    public TimeProvider Time { get; }

    /// <summary>True if the nearest replica answers from its own state, which may be old.</summary>
    public bool IsLocal { get; set; }

    /// <summary>False for registers, which only a majority can read.</summary>
    public bool MayAskLocal { get; private set; } = true;

    /// <summary>It also has the keyspaces that the visitor must not learn about.</summary>
    public RingSnapshot Ring => ring;

    private RingSnapshot KnownRing =>
        ring.Version == default ? throw DataProblemException.Of(RejectionReason.Unavailable, "this silo knows no keyspaces yet") : ring;

    public void Dispose() => client.Dispose();

    /// <summary>The keyspaces in which the visitor may read something.</summary>
    /// <exception cref="DataProblemException">The silo has just started, so an empty list would be untrue.</exception>
    public ReadableKeyspaces ListKeyspaces() => new(
    [
        .. from keyspace in KnownRing.Keyspaces.OrderBy(static one => one.Name, StringComparer.Ordinal)
           let prefixes = Narrow(keyspace.Name, [])
           where prefixes.Count > 0 && !Names.IsSystemKeyspace(keyspace.Name)
           select new ReadableKeyspace(
               keyspace.Name, !keyspace.HasRegisters, keyspace.ShardCount,
               [.. prefixes.Take(100).Select(static one => Encoding.UTF8.GetString(one))]),
    ]);

    /// <summary>The parts of a prefix that the visitor may read now.</summary>
    public List<byte[]> Narrow(string keyspace, byte[] prefix) => KeyPrefixes.Narrow(prefix, RightsIn(keyspace).Prefixes);

    /// <summary>True if the visitor may read the key or prefix now.</summary>
    public bool MayRead(string keyspace, byte[] key) => RightsIn(keyspace).Covers(AccessRight.Read, key);

    /// <summary>Finds a keyspace. Who may read nothing in it does not learn whether it exists.</summary>
    /// <returns>Null if there is none.</returns>
    /// <exception cref="DataProblemException">The visitor may not ask for it.</exception>
    public KeyspaceDescriptor? Find(string? name)
    {
        if (name is null || !Names.IsKeyspace(name))
        {
            throw DataProblemException.Invalid($"name a keyspace. A name has {Names.Rule}");
        }

        if (Names.IsSystemKeyspace(name))
        {
            throw DataProblemException.Denied("the system's own keyspaces are not shown");
        }

        if (!RightsIn(name).HasSome(AccessRight.Read)
            && gate.Refuse(caller, $"read keyspace '{name}'", AccessRight.Read, name, rights: null) is { } refusal)
        {
            throw DataProblemException.Of(refusal.Reason, refusal.Detail);
        }

        MayAskLocal = KnownRing.TryGetKeyspace(name, out var keyspace) && !keyspace.HasRegisters;
        return keyspace;
    }

    /// <summary>Finds a keyspace that must exist.</summary>
    public KeyspaceDescriptor Open(string? name) => Find(name) ?? throw DataProblemException.Of(RejectionReason.UnknownKeyspace, "");

    /// <summary>Finds a keyspace that must have scans and watches.</summary>
    public KeyspaceDescriptor OpenToList(string? name) =>
        Open(name) is { HasRegisters: false } keyspace ? keyspace : throw DataProblemException.NoScan(name!);

    /// <summary>The next entries with a prefix, without their values. With them, each shard could send megabytes.</summary>
    public async Task<List<KeyValueEntry>> ListAsync(
        KeyspaceDescriptor keyspace, byte[] prefix, byte[]? after, int count, CancellationToken cancellationToken) =>
        await BrowseAsync(keyspace, RequestOf(prefix, after, count) with { KeysOnly = true }, cancellationToken)
            .Take(count).ToListAsync(cancellationToken);

    /// <summary>All further entries with a prefix. It holds a page of each shard, so it is for keyspaces with one.</summary>
    public IAsyncEnumerable<KeyValueEntry> ScanAsync(
        KeyspaceDescriptor keyspace, byte[] prefix, byte[]? after, CancellationToken cancellationToken) =>
        BrowseAsync(keyspace, RequestOf(prefix, after, 1000), cancellationToken);

    /// <summary>A page of one shard, with its index trackers.</summary>
    public async Task<Client.ShardPage> ReadShardAsync(ShardPageRequest request, CancellationToken cancellationToken)
    {
        RefuseDuringRestore(request.Keyspace, []);
        var page = await client.ScanShardAsync(request with { MayBeStale = IsLocal }, null, cancellationToken);
        return page.Rejection is { } rejected ? throw new MultiDcUnavailableException(rejected.Reason, rejected.Detail) : page;
    }

    /// <summary>Null if the key is absent.</summary>
    public async Task<KeyValueEntry?> GetAsync(KeyspaceDescriptor keyspace, ReadOnlyMemory<byte> key, CancellationToken cancellationToken)
    {
        RefuseDuringRestore(keyspace, key.Span);
        var result = await client.GetAsync(keyspace.Name, key, IsLocal ? ReadLevel.Local : ReadLevel.Linearizable, null, cancellationToken);
        return result is ReadRejected rejected
            ? throw new MultiDcUnavailableException(rejected.Reason, rejected.Detail) : ((ReadServed)result).Entry;
    }

    /// <summary>Reads keys, and keeps only what is shown of each. Null for a key that was deleted since it was listed.</summary>
    public async Task<T?[]> ShowEachAsync<T>(
        KeyspaceDescriptor keyspace, byte[][] keys, Func<KeyValueEntry, ValueTask<T>> show, CancellationToken cancellationToken)
        where T : class
    {
        var shown = new T?[keys.Length];
        await Parallel.ForAsync(
            0, keys.Length, new ParallelOptions { MaxDegreeOfParallelism = GetsAtOnce, CancellationToken = cancellationToken },
            async (i, stop) => shown[i] = await GetAsync(keyspace, keys[i], stop) is { } entry ? await show(entry) : null);
        return shown;
    }

    /// <summary>
    /// How long a key still lives. Null if it has no end, or if that is not told: only a leader knows, and it does not show a lease that
    /// has the keys of others too.
    /// </summary>
    public async Task<long?> FindTtlMsAsync(KeyspaceDescriptor keyspace, KeyValueEntry? entry, CancellationToken cancellationToken) =>
        entry is null || entry.Lease.IsNone || IsLocal ? null
        : (long?)(await client.GetLeaseAsync(keyspace.Name, entry.Key, entry.Lease, null, cancellationToken))
            .Lease?.Remaining.TotalMilliseconds;

    /// <summary>The changes from now on. The first batch is empty, and comes when all shards watch.</summary>
    public IAsyncEnumerable<WatchBatch> WatchAsync(
        KeyspaceDescriptor keyspace, byte[] prefix, TimeSpan patience, CancellationToken cancellationToken)
    {
        RefuseDuringRestore(keyspace, prefix);
        return client.WatchAsync(keyspace.Name, WatchFilter.Prefix(prefix), WatchStart.Now, patience, cancellationToken);
    }

    // Replicas refuse too, but the client would retry. A restore can take hours, and each such read would hold up the other visitors.
    private static void RefuseDuringRestore(KeyspaceDescriptor keyspace, ReadOnlySpan<byte> keyOrPrefix)
    {
        if (RestoreGate.FindRefusal(keyspace, keyOrPrefix) is { } refusal)
        {
            throw new MultiDcUnavailableException(refusal.Reason, refusal.Detail);
        }
    }

    // A null array would become an empty key.
    private static ScanRequest RequestOf(byte[] prefix, byte[]? after, int count) => after is null ? new(prefix, null, count, default)
        : after.Length <= KeyLimits.MaxKeyBytes + 1 ? new(prefix, after, count, default)
        : throw DataProblemException.Invalid("'after' is not the 'next' of a page");

    private IAsyncEnumerable<KeyValueEntry> BrowseAsync(KeyspaceDescriptor keyspace, ScanRequest request, CancellationToken stop)
    {
        RefuseDuringRestore(keyspace, request.Prefix.Span);
        return client.BrowseAsync(keyspace, request, IsLocal, stop);
    }

    private KeyspaceRights RightsIn(string keyspace) =>
        gate.Mode == AccessMode.Enforce ? gate.RightsOf(caller, keyspace) ?? KeyspaceRights.None : KeyspaceRights.All;
}
