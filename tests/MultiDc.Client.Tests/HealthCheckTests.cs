using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Health;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

public sealed class HealthCheckTests : IDisposable
{
    private readonly FakeDatacenters world = new();
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouter router;
    private readonly List<string> asked = [];
    private RingSnapshot? ring = RingSnapshot.Empty.WithKeyspace(new("default", 4, [A, B, C]));
    private DatacenterId? leader = B;

    public HealthCheckTests()
    {
        world.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        world.Status = replica =>
        {
            asked.Add(replica.ToString());
            return world.Down.Contains(replica.Datacenter)
                ? Never<ReplicaStatus>()
                : Task.FromResult<ReplicaStatus>(
                    new(replica.ToString(), "", "running", "", replica.Datacenter == leader ? "Leader"
                    : "Follower", 1, leader, 1, 1, 1, 1));
        };
        world.Scan = (shard, at, _) => at == leader ? Task.FromResult<ScanReply>(new([], false, null))
            : Task.FromResult<ScanReply>(new([], false, new(RejectionReason.NotLeader, "no leader")));
        router = new(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
    }

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task All_is_well_where_every_datacenter_answers_and_every_shard_has_a_leader()
    {
        var result = await CheckAsync();
        Assert.Equal((HealthStatus.Healthy, null), (result.Status, result.Description));
        Assert.Equal(["a: up", "b: up", "c: up"], result.Data.Select(static each => $"{each.Key}: {each.Value}"));
        Assert.Equal(12, asked.Count);
        Assert.Empty(world.Writes);
    }

    [Fact]
    public async Task A_datacenter_that_is_down_degrades()
    {
        world.Down.Add(C);
        var result = await CheckAsync();
        Assert.Equal(HealthStatus.Degraded, result.Status);
        Assert.Equal("the service is available, but datacenter c: it does not answer", result.Description);
    }

    [Fact]
    public async Task A_shard_whose_leader_is_gone_unnoticed_is_woken_before_it_is_judged()
    {
        // All replicas rest; the first read makes them elect.
        leader = null;
        world.Scan = (_, at, _) => Task.FromResult<ScanReply>(new([], false, at == A ? null : new(RejectionReason.NotLeader, "another")));
        Assert.Equal(HealthStatus.Healthy, (await CheckAsync()).Status);
        Assert.Empty(world.Writes);
    }

    [Fact]
    public async Task A_leader_that_rests_without_its_majority_is_none()
    {
        world.Down.UnionWith([A, C]);
        world.Scan = static (_, _, _) => Task.FromResult<ScanReply>(new([], false, new(RejectionReason.Unavailable, "no majority")));
        var (result, _) = await time.DriveAsync(() => CheckAsync());
        Assert.Equal(HealthStatus.Unhealthy, result.Status);
        Assert.StartsWith("shard default/0 has no leader: ", result.Description);
    }

    [Fact]
    public async Task An_election_of_some_shards_degrades()
    {
        var others = world.Status;
        world.Status = replica => replica.Shard.Number > 0 ? others(replica)
            : Task.FromResult<ReplicaStatus>(new(replica.ToString(), "", "running", "", "Follower", 1, null, 1, 1, 1, 1));
        world.Scan = static (_, _, _) => Task.FromResult<ScanReply>(new([], false, new(RejectionReason.NotLeader, "no leader")));
        var (result, _) = await time.DriveAsync(() => CheckAsync());
        Assert.Equal(HealthStatus.Degraded, result.Status);
        Assert.StartsWith("shard default/0 has no leader: ", result.Description);
    }

    [Fact]
    public async Task Without_a_leader_it_is_unhealthy_and_says_so_in_time()
    {
        leader = null;
        world.Down.UnionWith([B, C]);
        var (result, took) = await time.DriveAsync(() => CheckAsync());
        Assert.Equal(HealthStatus.Unhealthy, result.Status);
        Assert.StartsWith("shard default/0 has no leader: ", result.Description);
        Assert.InRange(took, TimeSpan.Zero, TimeSpan.FromSeconds(2.1));
    }

    [Fact]
    public async Task Without_a_gateway_it_is_unhealthy_and_says_so_in_time()
    {
        ring = null;
        world.Down.UnionWith([A, B, C]);
        world.NotConnected.UnionWith([A, B, C]);
        var (result, took) = await time.DriveAsync(() => CheckAsync());
        Assert.Equal(HealthStatus.Unhealthy, result.Status);
        Assert.StartsWith("no datacenter is ready", result.Description);
        Assert.InRange(took, TimeSpan.Zero, TimeSpan.FromSeconds(2.1));
    }

    [Fact]
    public async Task What_unhealthy_is_called_is_the_applications_choice()
    {
        leader = null;
        Assert.Equal(HealthStatus.Degraded, (await time.DriveAsync(() => CheckAsync(failureStatus: HealthStatus.Degraded))).Result.Status);
    }

    [Theory]
    [InlineData(false, HealthStatus.Degraded, "the service is available, but the store")]
    [InlineData(true, HealthStatus.Unhealthy, "the store")]
    public async Task A_silo_tells_of_its_store(bool isForGood, HealthStatus status, string description)
    {
        var result = await CheckAsync(new Condition(("the store", isForGood)));
        Assert.Equal((status, description), (result.Status, result.Description));
    }

    [Fact]
    public async Task Of_very_many_shards_some_are_looked_at()
    {
        ring = RingSnapshot.Empty.WithKeyspace(new("many", 1000, [A, B, C]));
        Assert.Equal(HealthStatus.Healthy, (await CheckAsync()).Status);
        Assert.Equal(3 * 64, asked.Count);
    }

    private Task<HealthCheckResult> CheckAsync(ISiloCondition? silo = null, HealthStatus? failureStatus = null)
    {
        var check = new MultiDcHealthCheck(world, new(world, time, NullLogger<RingCache>.Instance), router, silo, time);
        return check.CheckHealthAsync(new() { Registration = new("multidc", check, failureStatus, null) });
    }

    private sealed record Condition((string, bool)? Problem) : ISiloCondition;
}
