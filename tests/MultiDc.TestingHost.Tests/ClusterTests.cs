using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using Orleans.TestingHost;

namespace MultiDc.TestingHost.Tests;

/// <summary>A cluster with TLS and rights. Each test leaves it as it has found it.</summary>
public sealed class SharedCluster : IAsyncLifetime
{
    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public async Task InitializeAsync() =>
        Cluster = await MultiDcTestCluster.StartAsync(new() { UseTls = true, ShardCount = 2, Transactions = true });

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
    public async Task A_silo_that_runs_is_not_voted_dead()
    {
        var slow = cluster.Silo("dc2/silo-1").Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        var membership = cluster.Silo("dc1/silo-1").Services.GetRequiredService<IClusterMembershipService>();
        await membership.TryKill(slow);
        await membership.Refresh();
        Assert.Equal(SiloStatus.Active, membership.CurrentSnapshot.GetSiloStatus(slow));
    }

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
    public Task An_application_finds_the_grains_of_all_its_clusters() => Queries.QueriesPage.RunInThreeDatacentersAsync(cluster);

    [Fact]
    public Task Batches_over_several_shards_end_as_in_memory() => BatchesOverShards.TryAsync(cluster.Client);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Transactions_of_all_datacenters_pass_the_checker(bool acrossShards) =>
        TransactionWorkloads.AppendToListsAsync([.. cluster.Options.Datacenters.Select(cluster.ClientIn)], 15, acrossShards);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Sixteen_clients_on_two_accounts_all_make_progress(bool acrossShards) => TransactionWorkloads.TransferAsync(
        [.. Enumerable.Range(0, 16).Select(n => cluster.ClientIn(cluster.Options.Datacenters[n % 3]))], 2, acrossShards);

    [Fact]
    public async Task A_user_who_may_only_read_a_prefix_reads_it_at_one_moment_and_writes_nothing()
    {
        var patience = TransactionWorkloads.Patience;
        var builder = Host.CreateApplicationBuilder();
        builder.Configuration.AddConfiguration(
            cluster.SettingsFor("dc2", await cluster.AddUserAsync("auditor", "default", "audit/", AccessRight.Read)));
        builder.AddMultiDcClient();
        using var host = builder.Build();
        var user = host.Services.GetRequiredService<IMultiDcClient>();
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(cluster.Client, "audit/");
        var data = cluster.Client.Keyspace("default").WithTimeout(patience);

        // Two of these fill more than one reply.
        await data.PutAsync($"{here}/1", new string('1', 600_000));
        await data.PutAsync($"{here}/2", new string('2', 600_000));
        var read = await user.GetManyAsync("default", [$"{here}/1", there, $"{here}/2", here], patience);
        Assert.Equal(["1", null, "2", null], read.Entries.Select(static entry => entry?.ValueText()[..1]));

        // The shards' histories must show that the absent keys stayed absent.
        var quiet = await user.TransactAsync("default", async tx =>
        {
            await tx.LoadAsync(here, there);
            return await data.AddAsync($"{here}/other", 1) + await data.AddAsync($"{there}/other", 1);
        }, patience);
        Assert.Equal(2 * quiet.Attempts, quiet.EnsureApplied());

        // After a conflict this user gets no batch of gets, and reads twice again.
        var runs = 0;
        var disturbed = await user.TransactAsync("default", async tx =>
        {
            await tx.LoadAsync($"{here}/other", there);
            return runs++ < 2 ? await data.AddAsync($"{here}/other", 1) : 0;
        }, patience);
        Assert.Equal((0, 3), (disturbed.EnsureApplied(), disturbed.Attempts));

        var writing = await user.TransactAsync("default", async tx => tx.Put(here, $"{await tx.GetStringAsync(here)}!"), patience);
        Assert.Equal(RejectionReason.AccessDenied, Assert.IsType<Rejected>(writing).Reason);
        var foreign = await user.GetManyAsync("default", [here, $"secret/{here}"], patience);
        Assert.Equal((RejectionReason.AccessDenied, 0), (foreign.Rejection?.Reason, foreign.Entries.Count));
    }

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
