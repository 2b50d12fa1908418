using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Suspicion;
using MultiDc.Server.Tests.Cluster;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Diagnostics;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class SiloReadinessTests(SharedCluster shared)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>A load balancer that gets no answer may wait long before it tries another silo.</summary>
    [Fact]
    public async Task While_the_disk_hangs_a_starting_silo_says_that_it_is_not_ready()
    {
        var services = shared.Cluster.Silos[0].Services;
        var store = new HangingStore(services.GetRequiredService<IReplicaStore>());
        var startup = ActivatorUtilities.CreateInstance<ReplicaStartup>(services, (IReplicaStore)store);
        using var readiness = ActivatorUtilities.CreateInstance<SiloReadiness>(services, startup);
        try
        {
            for (var i = 0; i < 2; i++)
            {
                var obstacle = await Task.Run(() => readiness.FindObstacleAsync(CancellationToken.None)).WaitAsync(Patience);
                Assert.Equal("the silo's store does not answer yet", obstacle);
            }

            await shared.Cluster.WaitAsync("the store is asked", () => Task.FromResult(store.Asked), static n => n > 0, static _ => "no");
            Assert.Equal(1, store.Asked);
        }
        finally
        {
            store.Answers.Set();
        }

        await shared.Cluster.WaitAsync(
            "it is ready", () => readiness.FindObstacleAsync(CancellationToken.None), static why => why is null, static why => why!);
    }

    [Fact]
    public async Task A_silo_with_a_broken_replica_is_not_ready_and_one_without_memory_wants_a_restart()
    {
        var services = shared.Cluster.Silos[0].Services;
        var broken = new BrokenReplicas();
        var replica = new ReplicaAddress(new("default", 0), new("east"));
        var condition = ActivatorUtilities.CreateInstance<StoreCondition>(services, broken);
        using var readiness = ActivatorUtilities.CreateInstance<SiloReadiness>(services, broken, condition);

        broken.Add(replica, isOutOfMemory: false);
        Assert.Equal($"replica {replica} is broken and stays down", await readiness.FindObstacleAsync(CancellationToken.None));
        Assert.Null(condition.Problem);

        broken.Add(replica, isOutOfMemory: true);
        Assert.True(condition.Problem?.IsForGood);
        Assert.Contains("out of memory", await readiness.FindObstacleAsync(CancellationToken.None), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_silo_is_not_ready_while_a_write_has_hung_for_ten_seconds_but_wants_no_restart()
    {
        var services = shared.Cluster.Silos[0].Services;
        var monitor = ActivatorUtilities.CreateInstance<HealthMonitor>(services);
        var condition = ActivatorUtilities.CreateInstance<StoreCondition>(services, monitor);
        using var readiness = ActivatorUtilities.CreateInstance<SiloReadiness>(services, condition);

        monitor.Tick([], new(default, Unfinished: TimeSpan.FromSeconds(9.9), default), TimeSpan.Zero);
        Assert.Null(condition.Problem);

        monitor.Tick([], new(default, Unfinished: TimeSpan.FromSeconds(10), default), TimeSpan.Zero);
        Assert.Equal("the silo's store has not responded for at least 10 s", await readiness.FindObstacleAsync(CancellationToken.None));
        Assert.False(condition.Problem?.IsForGood);

        monitor.Tick([], default, TimeSpan.Zero);
        Assert.Null(condition.Problem);
    }

    /// <summary>Lists its replicas only when its disk answers.</summary>
    private sealed class HangingStore(IReplicaStore inner) : IReplicaStore
    {
        private int asked;

        public ManualResetEventSlim Answers { get; } = new();

        public int Asked => asked;

        public StoreIdentity Identity => inner.Identity;

        public StoreHealth Health => inner.Health;

        public ValueTask<IReadOnlyList<ReplicaName>> ListReplicasAsync(CancellationToken cancellationToken = default)
        {
            Interlocked.Increment(ref asked);
            Answers.Wait(cancellationToken);
            return inner.ListReplicasAsync(cancellationToken);
        }

        public ValueTask<IReplicaStorage?> OpenAsync(
            ReplicaName replica, ReplicaFounding? founding, CancellationToken cancellationToken = default) =>
            inner.OpenAsync(replica, founding, cancellationToken);

        public ValueTask<ReadOnlyMemory<byte>?> GetRecordAsync(string key, CancellationToken cancellationToken = default) =>
            inner.GetRecordAsync(key, cancellationToken);

        public ValueTask<ReadOnlyMemory<byte>> AddRecordAsync(
            string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            inner.AddRecordAsync(key, value, cancellationToken);

        public ValueTask PutRecordAsync(string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            inner.PutRecordAsync(key, value, cancellationToken);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
