using System.Collections.Concurrent;
using System.Net;
using Orleans.Messaging;

#pragma warning disable CS0618, CS0672 // Orleans 10 marks the members that an IMembershipTable must implement as obsolete.

namespace MultiDc.TestingHost.Cluster;

/// <summary>The membership table of a cluster, in memory, with the optimistic concurrency that Orleans asks for.</summary>
internal sealed class MembershipTable
{
    private readonly Lock gate = new();
    private readonly Dictionary<SiloAddress, (MembershipEntry Entry, string ETag)> rows = [];
    private readonly List<SiloAddress> crashed = [];
    private int version;
    private int nextETag;

    /// <summary>The silos whose processes run.</summary>
    public ConcurrentDictionary<SiloAddress, byte> Running { get; } = new();

    /// <summary>A table of its own that begins as this one is now.</summary>
    public MembershipTable Fork()
    {
        var fork = new MembershipTable();
        lock (gate)
        {
            (fork.version, fork.nextETag) = (version, nextETag);
            foreach (var (silo, row) in rows)
            {
                fork.rows.Add(silo, (CopyOf(row.Entry), row.ETag));
            }
        }

        return fork;
    }

    public MembershipTableData Read(SiloAddress? only = null)
    {
        lock (gate)
        {
            return new(
                [.. rows.Values.Where(row => only is null || row.Entry.SiloAddress.Equals(only))
                    .Select(static row => Tuple.Create(CopyOf(row.Entry), row.ETag))],
                new TableVersion(version, version.ToString()));
        }
    }

    public bool Write(MembershipEntry entry, string? etag, TableVersion tableVersion)
    {
        lock (gate)
        {
            var present = rows.TryGetValue(entry.SiloAddress, out var row) ? row.ETag : null;
            if (present != etag || tableVersion.VersionEtag != version.ToString())
            {
                return false;
            }

            version = tableVersion.Version;
            rows[entry.SiloAddress] = (CopyOf(entry), (++nextETag).ToString());
            return true;
        }
    }

    public void WriteIAmAlive(MembershipEntry entry)
    {
        lock (gate)
        {
            if (rows.TryGetValue(entry.SiloAddress, out var row))
            {
                row.Entry.IAmAliveTime = entry.IAmAliveTime;
            }
        }
    }

    /// <summary>Changes no row: the silos that run must notice the crash themselves.</summary>
    public void NoteCrash(SiloAddress silo)
    {
        lock (gate)
        {
            crashed.Add(silo);
        }
    }

    /// <summary>
    /// A silo joins only when all active ones answer. It would wait until the crashed ones are declared dead, or for 90 s if nobody is left
    /// to do that. Its own predecessor does not hold it up, and is left to Orleans.
    /// </summary>
    public void DeclareCrashedDead(int joiningPort)
    {
        lock (gate)
        {
            foreach (var silo in crashed.Where(silo => silo.Endpoint.Port != joiningPort))
            {
                if (rows.TryGetValue(silo, out var row) && row.Entry.Status != SiloStatus.Dead)
                {
                    row.Entry.Status = SiloStatus.Dead;
                    rows[silo] = (row.Entry, (++nextETag).ToString());
                    version++;
                }
            }
        }
    }

    private static MembershipEntry CopyOf(MembershipEntry entry) => new()
    {
        SiloAddress = entry.SiloAddress,
        Status = entry.Status,
        SuspectTimes = entry.SuspectTimes is null ? null : [.. entry.SuspectTimes],
        ProxyPort = entry.ProxyPort,
        HostName = entry.HostName,
        SiloName = entry.SiloName,
        RoleName = entry.RoleName,
        UpdateZone = entry.UpdateZone,
        FaultZone = entry.FaultZone,
        StartTime = entry.StartTime,
        IAmAliveTime = entry.IAmAliveTime,
    };
}

/// <summary>One silo's way to the table. What is left of a dead process speaks to a table of its own, so it writes no farewell.</summary>
internal sealed class SiloMembershipTable(MembershipTable shared) : IMembershipTable
{
    private volatile MembershipTable table = shared;
    private volatile SiloAddress? own;

    public void Cut()
    {
        var left = table;
        table = left.Fork();
        if (own is { } silo)
        {
            left.Running.TryRemove(silo, out _);
        }
    }

    public Task InitializeMembershipTable(bool tryInitTableVersion) => Task.CompletedTask;

    public Task DeleteMembershipTableEntries(string clusterId) => Task.CompletedTask;

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => Task.CompletedTask;

    public Task<MembershipTableData> ReadRow(SiloAddress key) => Task.FromResult(table.Read(key));

    public Task<MembershipTableData> ReadAll() => Task.FromResult(table.Read());

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion)
    {
        // A silo first inserts its own row.
        table.Running[own ??= entry.SiloAddress] = 0;
        return Task.FromResult(table.Write(entry, null, tableVersion));
    }

    // Probes are short here, so a busy machine misses them. Nobody would restart a silo that is voted dead. So such votes get lost.
    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) => Task.FromResult(
        (!entry.SiloAddress.Equals(own) && table.Running.ContainsKey(entry.SiloAddress)) || table.Write(entry, etag, tableVersion));

    public Task UpdateIAmAlive(MembershipEntry entry)
    {
        table.WriteIAmAlive(entry);
        return Task.CompletedTask;
    }
}

/// <summary>Tells clients the gateways of the active silos.</summary>
internal sealed class TestGateways(MembershipTable table) : IGatewayListProvider
{
    public TimeSpan MaxStaleness => TimeSpan.FromMilliseconds(500);

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    public Task<IList<Uri>> GetGateways() => Task.FromResult<IList<Uri>>(
        [.. table.Read().Members.Select(static row => row.Item1)
            .Where(static entry => entry.Status == SiloStatus.Active && entry.ProxyPort > 0)
            .Select(static entry => SiloAddress.New(new(IPAddress.Loopback, entry.ProxyPort), entry.SiloAddress.Generation))
            .Select(static gateway => gateway.ToGatewayUri())]);
}
