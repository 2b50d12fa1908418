using System.Text.Json;
using MultiDc.Grains;

namespace MultiDc.Trials.Drills;

/// <summary>The status of all replicas of a keyspace and of the ring at one time.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="shards">The number of its shards. 0 if not known.</param>
/// <param name="told">The status of all replicas.</param>
internal sealed class ReplicaView(string keyspace, int shards, IReadOnlyList<ReplicaStatus> told)
{
    /// <summary>A replica has caught up if it is at most this many entries behind.</summary>
    private const ulong CaughtUpLag = 64;

    private const string DrillKeyspace = "default";
    private const string AcceptorPrefix = "multidc.acceptor.";

    private readonly Replica[] replicas = Select(told, shard => shard.Keyspace == keyspace);
    private readonly Replica[] ring = Select(told, static shard => shard == ShardId.Ring);

    public int Shards => shards;

    /// <summary>The sum of the highest terms of all shards. Each election increases it by at least one.</summary>
    public ulong Terms => replicas.GroupBy(static r => r.Shard)
        .Aggregate(0UL, static (sum, shard) => sum + shard.Max(static r => r.Status.Term));

    /// <summary>The datacenter that leads each shard.</summary>
    public IReadOnlyDictionary<int, string> LeaderOf => Leaders().ToDictionary(static r => r.Shard, static r => r.Datacenter);

    /// <summary>True if all replicas run, follow a leader, and have caught up.</summary>
    public bool IsWhole(int datacenters) => shards > 0 && AreWhole(replicas, shards * datacenters) && AreWhole(ring, datacenters);

    /// <summary>The silo of each acceptor that runs, by its datacenter. The generation names the keyspace of registers.</summary>
    public IReadOnlyDictionary<string, string> AcceptorsOf(ulong generation) => Select(told, shard => IsAcceptor(shard, generation))
        .Where(static r => r is { IsRunning: true, Status.Role: "Leader" })
        .DistinctBy(static r => r.Datacenter)
        .ToDictionary(static r => r.Datacenter, static r => r.Status.Silo);

    /// <summary>The shards that a datacenter leads.</summary>
    public int[] LedBy(string datacenter) => [.. Leaders().Where(r => r.Datacenter == datacenter).Select(static r => r.Shard).Order()];

    /// <summary>The datacenter that leads most shards.</summary>
    public string Leading(IEnumerable<string> datacenters) => datacenters.MaxBy(d => LedBy(d).Length)!;

    /// <summary>The silo of a datacenter that leads most shards, and these shards.</summary>
    public (string Silo, int[] Shards) LeadingSilo(string datacenter) => Leaders()
        .Where(r => r.Datacenter == datacenter)
        .GroupBy(static r => r.Status.Silo)
        .OrderByDescending(static silo => silo.Count())
        .Select(static silo => (silo.Key, silo.Select(static r => r.Shard).Order().ToArray()))
        .First();

    /// <summary>The shards that have a replica on the silo.</summary>
    public int[] On(string silo) => [.. replicas.Where(r => r.Status.Silo == silo).Select(static r => r.Shard).Order()];

    /// <summary>The shards whose replica in a datacenter is in one of these states.</summary>
    public int[] InState(string datacenter, params string[] states) =>
        [.. replicas.Where(r => r.Datacenter == datacenter && states.Contains(r.Status.State)).Select(static r => r.Shard).Order()];

    /// <summary>The highest term that a datacenter's replicas know.</summary>
    public ulong TermOf(string datacenter) =>
        replicas.Where(r => r.Datacenter == datacenter).Select(static r => r.Status.Term).DefaultIfEmpty().Max();

    /// <summary>How many entries the running replicas of a datacenter are behind, all together.</summary>
    public ulong LagOf(string datacenter)
    {
        var committed = replicas.GroupBy(static r => r.Shard)
            .ToDictionary(static shard => shard.Key, static shard => shard.Max(static r => r.Status.CommitIndex));
        return replicas.Where(r => r.Datacenter == datacenter && r.IsRunning)
            .Aggregate(0UL, (sum, r) => sum + committed[r.Shard] - Math.Min(r.Status.AppliedIndex, committed[r.Shard]));
    }

    /// <summary>Reads the output of <c>multidc status --json</c>.</summary>
    public static ReplicaView Parse(string lines, string group = DrillKeyspace)
    {
        var (shards, told) = (0, new List<ReplicaStatus>());
        foreach (var line in lines.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            using var json = JsonDocument.Parse(line);
            var root = json.RootElement;
            if (root.GetProperty("type").ValueEquals("ring"))
            {
                shards = root.GetProperty("keyspaces").EnumerateArray()
                    .Single(keyspace => keyspace.GetProperty("name").ValueEquals(group.Split('~')[0]))
                    .GetProperty("shardCount")
                    .GetInt32();
                continue;
            }

            told.Add(new(
                Text("replica"), Text("silo"), Text("state"), Text("detail"), Text("role"), Number("term"),
                root.GetProperty("leader").GetString() is { } leader ? new DatacenterId(leader) : null,
                Number("commitIndex"), Number("appliedIndex"), Number("lastIndex"), Number("epoch")));

            string Text(string name) => root.GetProperty(name).GetString()!;

            ulong Number(string name) => root.GetProperty(name).GetUInt64();
        }

        return new(group, shards, told);
    }

    // What could not be parsed has no keyspace.
    private static bool IsAcceptor(ShardId shard, ulong generation) => shard.Keyspace is { } group
        && group.StartsWith(AcceptorPrefix, StringComparison.Ordinal) && group.EndsWith($"~{generation}", StringComparison.Ordinal);

    private static bool AreWhole(Replica[] replicas, int count) => replicas.Length == count
        && Array.TrueForAll(replicas, static r => r is { IsRunning: true, Status.Leader: not null })
        && replicas.GroupBy(static r => r.Shard)
            .All(static shard => shard.Max(static r => r.Status.CommitIndex) - shard.Min(static r => r.Status.AppliedIndex) <= CaughtUpLag);

    // If several replicas report that they lead, the one with the highest term does.
    private IEnumerable<Replica> Leaders() => replicas
        .Where(static r => r is { IsRunning: true, Status.Role: "Leader" })
        .GroupBy(static r => r.Shard)
        .Select(static shard => shard.MaxBy(static r => r.Status.Term)!);

    private static Replica[] Select(IEnumerable<ReplicaStatus> told, Func<ShardId, bool> isMeant) =>
    [
        .. told.Select(static status => (Status: status, Address: ReplicaAddress.TryParse(status.Replica, out var address) ? address : default))
            .Where(replica => isMeant(replica.Address.Shard))
            .Select(static replica => new Replica(replica.Address.Shard.Number, replica.Address.Datacenter.Value, replica.Status)),
    ];

    private sealed record Replica(int Shard, string Datacenter, ReplicaStatus Status)
    {
        public bool IsRunning => Status.State == "running";
    }
}
