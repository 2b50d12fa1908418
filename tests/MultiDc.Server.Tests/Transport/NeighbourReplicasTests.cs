using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Transport;

/// <summary>How a silo learns where the other replicas of its datacenter run.</summary>
public sealed class NeighbourReplicasTests : ISiloTopology
{
    private static readonly DatacenterId West = new("west");
    private static readonly ReplicaAddress Replica = new(new("kv", 0), West);

    private readonly SiloPlace[] silos = [.. Enumerable.Range(0, 3).Select(static number =>
        new SiloPlace(SiloAddress.New(IPAddress.Loopback, 11_000 + number, 1), $"silo-{number}", West, 1) { Protocol = 6 })];

    private readonly ConcurrentDictionary<SiloAddress, SiloReplicas> lists = new();
    private readonly FakeTimeProvider time = new();
    private readonly NeighbourReplicas neighbours;
    private long view;
    private volatile TaskCompletionSource? pause;

    public NeighbourReplicasTests()
    {
        lists[silos[1].Address] = new(1, [$"{Replica}"]);
        lists[silos[2].Address] = new(1, []);
        neighbours = new(this, West, silos[0].Address, ListAsync, time, NullLogger.Instance);
    }

    long ISiloTopology.View => Volatile.Read(ref view);

    [Fact]
    public async Task The_route_follows_a_replica_that_moves()
    {
        await UntilFoundAsync(silos[1]);
        lists[silos[1].Address] = new(2, []);
        lists[silos[2].Address] = new(2, [$"{Replica}"]);
        await UntilFoundAsync(silos[2]);
    }

    [Fact]
    public async Task A_silo_that_no_longer_answers_loses_its_routes()
    {
        await UntilFoundAsync(silos[1]);
        lists.TryRemove(silos[1].Address, out _);
        await UntilFoundAsync(null);
    }

    [Fact]
    public async Task After_a_change_of_the_members_no_route_is_used_until_the_silos_have_answered_again()
    {
        await UntilFoundAsync(silos[1]);
        pause = new();
        Interlocked.Increment(ref view);
        Assert.Null(neighbours.FindSilo(Replica));
        pause.SetResult();
        await UntilFoundAsync(silos[1]);
    }

    IReadOnlyList<SiloPlace> ISiloTopology.SilosOf(DatacenterId datacenter) => silos;

    string ISiloTopology.Describe() => "three silos";

    private async Task<SiloReplicas?> ListAsync(SiloAddress silo, long knownVersion)
    {
        await (pause?.Task ?? Task.CompletedTask);
        var list = lists[silo];
        return list.Version == knownVersion ? null : list;
    }

    private Task<SiloPlace?> UntilFoundAsync(SiloPlace? expected) => Poll.UntilAsync(
        "the route",
        () =>
        {
            time.Advance(NeighbourReplicas.RefreshPeriod);
            return Task.FromResult(neighbours.FindSilo(Replica));
        },
        found => found == expected,
        static found => $"{found}",
        MultiDcTestCluster.Patience);
}
