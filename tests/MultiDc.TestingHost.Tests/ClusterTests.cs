using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using Orleans.TestingHost;

namespace MultiDc.TestingHost.Tests;

/// <summary>A cluster with TLS and rights. Each test leaves it as it has found it.</summary>
public sealed class SharedCluster : IAsyncLifetime
{
    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public async Task InitializeAsync() => Cluster = await MultiDcTestCluster.StartAsync(new() { UseTls = true, ShardCount = 2 });

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

/// <summary>Only the public API, as a user's tests have it.</summary>
[Trait("Tier", "cluster")]
public sealed class ClusterTests(SharedCluster shared) : IClassFixture<SharedCluster>
{
    private static readonly TimeSpan Briefly = TimeSpan.FromSeconds(1);

    private readonly MultiDcTestCluster cluster = shared.Cluster;

    [Fact]
    public Task It_answers_as_the_system_in_memory_does() => Conversation.HaveAsync(cluster.Client);

    [Fact]
    public async Task An_isolated_leader_is_replaced_and_its_client_reaches_no_majority()
    {
        var isolated = await cluster.FindLeaderAsync("default", "cut");
        var other = cluster.Options.Datacenters.First(datacenter => datacenter != isolated);
        cluster.Isolate(isolated);
        try
        {
            Assert.IsType<Applied>(await cluster.ClientIn(other).PutAsync("default", "cut", "majority"));
            Assert.NotEqual(isolated, await cluster.FindLeaderAsync("default", "cut"));
            Assert.IsType<ReadRejected>(await cluster.ClientIn(isolated).GetAsync("default", "cut", Briefly));
            var ofSilo = cluster.Silo($"{isolated}/silo-1").Services.GetRequiredService<IMultiDcClient>();
            Assert.IsType<ReadRejected>(await ofSilo.GetAsync("default", "cut", Briefly));
        }
        finally
        {
            cluster.Heal();
        }

        Assert.Equal("majority", await cluster.ClientIn(isolated).ValueAsync("cut"));
        await cluster.WaitUntilAllRunAsync();
    }

    [Fact]
    public async Task A_write_is_never_quicker_than_a_round_trip_between_delayed_datacenters()
    {
        var oneWay = TimeSpan.FromMilliseconds(100);
        await cluster.Client.PutAsync("default", "slow", "v");
        cluster.Delay("dc1", "dc2", oneWay);
        cluster.Delay("dc1", "dc3", oneWay);
        cluster.Delay("dc2", "dc3", oneWay);
        try
        {
            // A busy machine only makes it slower. Timers may be a few milliseconds early.
            var startedAt = TimeProvider.System.GetTimestamp();
            Assert.IsType<Applied>(await cluster.Client.PutAsync("default", "slow", "v"));
            Assert.InRange(TimeProvider.System.GetElapsedTime(startedAt), 1.5 * oneWay, TimeSpan.MaxValue);
        }
        finally
        {
            cluster.Heal();
        }
    }

    [Fact]
    public Task An_own_host_connects_as_a_user_with_rights_on_one_prefix() => PageClusterExamples.OwnHostAsync(cluster);

    [Fact]
    public async Task Orleans_own_kill_is_a_crash_of_that_silo_which_returns_with_its_disk()
    {
        var silo = cluster.Silo("dc3/silo-1");
        var handle = cluster.TestCluster.Silos.OfType<InProcessSiloHandle>().Single(one => one.ServiceProvider == silo.Services);
        await cluster.Client.PutAsync("default", "kept", "v");

        await cluster.TestCluster.KillSiloAsync(handle);
        Assert.False(silo.IsUp);
        await Assert.ThrowsAsync<InvalidOperationException>(silo.CrashAsync);
        Assert.Equal("v", await cluster.ClientIn("dc3").ValueAsync("kept"));
        await cluster.RestartAsync("dc3");

        var replicas = await cluster.WaitUntilAllRunAsync();
        Assert.True(replicas.Single(static one => one.Replica == "default/0@dc3").Epoch > 1, "the store has opened the replica again");
        Assert.Equal(3, cluster.TestCluster.Silos.Count);
    }

    [Fact]
    public async Task Wrong_input_is_refused_with_its_cause()
    {
        Assert.Contains("there are dc1, dc2, dc3", Assert.Throws<ArgumentException>(() => cluster.Isolate("dc4")).Message);
        Assert.Throws<ArgumentException>(() => cluster.Silo("dc1"));
        Assert.Throws<ArgumentOutOfRangeException>(() => cluster.Delay("dc1", "dc2", Timeout.InfiniteTimeSpan));
        await Assert.ThrowsAsync<ArgumentException>(() => cluster.KillAsync("dc4"));
        await Assert.ThrowsAsync<ArgumentException>(() => cluster.FindLeaderAsync("none", "k"));
        await Assert.ThrowsAsync<ArgumentException>(() => cluster.AddUserAsync("", "default", ""));
        await Assert.ThrowsAsync<InvalidOperationException>(cluster.Silos[0].StartAsync);
        await Assert.ThrowsAsync<NotSupportedException>(() => cluster.TestCluster.StartAdditionalSiloAsync());
        await Assert.ThrowsAsync<ArgumentException>(static () => MultiDcTestCluster.StartAsync(new() { SilosPerDatacenter = 0 }));
        await Assert.ThrowsAsync<OptionsValidationException>(static () => MultiDcTestCluster.StartAsync(new() { ShardCount = 0 }));
    }
}
