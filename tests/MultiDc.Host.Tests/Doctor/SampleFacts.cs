using MultiDc.Grains;
using MultiDc.Host.Doctor;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Doctor;

/// <summary>A healthy system of three datacenters with two silos each, and ways to harm it.</summary>
internal static class SampleFacts
{
    public static readonly DatacenterId East = new("east");
    public static readonly DatacenterId North = new("north");
    public static readonly DatacenterId West = new("west");
    public static readonly DateTimeOffset Now = new(2030, 5, 1, 12, 0, 0, TimeSpan.Zero);

    private const int Shards = 6;

    private static readonly DatacenterId[] Datacenters = [East, North, West];

    public static SystemFacts Healthy { get; } = Of(new KeyspaceDescriptor("orders", Shards, [.. Datacenters]));

    /// <summary>The same with another keyspace.</summary>
    public static SystemFacts Of(KeyspaceDescriptor keyspace)
    {
        ReplicaStatus[] replicas =
        [
            .. new[] { ShardId.Ring }.Concat(Enumerable.Range(0, keyspace.ShardCount).Select(keyspace.ShardAt))
                .SelectMany(shard => ReplicasOf(shard, shard == ShardId.Ring ? [.. Datacenters] : [.. keyspace.Places])),
        ];
        return new()
        {
            At = Now,
            Ring = new(new(3), [], [keyspace]),
            Replicas = replicas,
            Earlier = replicas,
            Datacenters = [.. Datacenters.Select(static name => new DatacenterFacts(name, true)
            {
                System = new("shop", [.. Datacenters], [.. Datacenters])
                {
                    Silos = [new($"{name}/silo-1", "Enforce", "Require"), new($"{name}/silo-2", "Enforce", "Require")],
                },
                Balance = new(null, false, 4, [Share($"{name}/silo-1", 4), Share($"{name}/silo-2", 3)], [], 0, []),
            })],
            Silos = [.. Datacenters.SelectMany(static name => Enumerable.Range(1, 2), static (name, number) => Silo(name, number))],
        };
    }

    public static SiloFacts Silo(DatacenterId datacenter, int number) => new(
        datacenter,
        new($"{datacenter}/silo-{number}", Guid.Empty, default, 0, null, 0)
        {
            Machine = $"{datacenter}-{number}", Clock = Now, Release = "0.6.0", CertificateEnd = Now.AddDays(200),
        },
        Now.AddMilliseconds(-30),
        Now.AddMilliseconds(30));

    public static SiloShare Share(string name, int replicas) => new(name, true, false, 1, replicas);

    public static SystemFacts WithSilo(this SystemFacts facts, string name, Func<SiloUsage, SiloUsage> change) => facts with
    {
        Silos = [.. facts.Silos.Select(one => one.Name == name ? one with { Usage = change(one.Usage) } : one)],
    };

    public static SystemFacts WithDatacenter(
        this SystemFacts facts, DatacenterId name, Func<DatacenterFacts, DatacenterFacts> change) =>
        facts with { Datacenters = [.. facts.Datacenters.Select(one => one.Name == name ? change(one) : one)] };

    public static SystemFacts WithBalance(this SystemFacts facts, DatacenterId name, Func<BalanceReport, BalanceReport> change) =>
        facts.WithDatacenter(name, one => one with { Balance = change(one.Balance!) });

    /// <summary>Changes replicas, both now and a moment before.</summary>
    public static SystemFacts WithReplicas(this SystemFacts facts, Func<ReplicaStatus, ReplicaStatus> change) => facts with
    {
        Replicas = [.. facts.Replicas.Select(change)], Earlier = [.. facts.Earlier.Select(change)],
    };

    /// <summary>A datacenter is lost, and the others have elected leaders.</summary>
    public static SystemFacts Without(this SystemFacts facts, DatacenterId lost)
    {
        var heir = Datacenters.First(one => one != lost);
        return facts.WithDatacenter(lost, one => new(one.Name, false, "10.2.0.5:30000: connection refused")).WithReplicas(one =>
            one.Replica.EndsWith($"@{lost}", StringComparison.Ordinal) ? new(one.Replica, "", "unreachable", "", "", 0, null, 0, 0, 0, 0)
            : one.Leader != lost ? one
            : one with
            {
                Leader = heir, Term = 8, Role = one.Replica.EndsWith($"@{heir}", StringComparison.Ordinal) ? "Leader" : "Follower",
            })
            with { Silos = [.. facts.Silos.Where(one => one.Datacenter != lost)] };
    }

    /// <summary>A datacenter leads all shards.</summary>
    /// <param name="facts">The facts.</param>
    /// <param name="datacenter">The datacenter.</param>
    /// <param name="silo">Its silo that has all of its replicas. Null: they stay where they are.</param>
    public static SystemFacts LedFrom(this SystemFacts facts, DatacenterId datacenter, string? silo = null) => facts.WithReplicas(one =>
        one.Replica.EndsWith($"@{datacenter}", StringComparison.Ordinal)
            ? one with { Leader = datacenter, Role = "Leader", Silo = silo ?? one.Silo }
            : one with { Leader = datacenter, Role = "Follower" });

    // The datacenters lead in turn, from both of their silos.
    private static IEnumerable<ReplicaStatus> ReplicasOf(ShardId shard, ReplicaPlace[] places)
    {
        var leader = places[shard.Number % places.Length];
        return places.Select(place => new ReplicaStatus(
            ReplicaAddress.Of(shard, place).ToString(),
            $"{place.Datacenter}/silo-{(((shard.Number / 3) + place.Ordinal - 1) % 2) + 1}", "running", "",
            place == leader ? "Leader" : "Follower", 7, leader.Datacenter, 100, 100, 100, 1));
    }
}
