using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Leaders;
using MultiDc.Server.Serving;
using MultiDc.Testing.Cluster;
using Orleans.Runtime.MembershipService.SiloMetadata;
using static MultiDc.Server.Tests.Leaders.GatheredCluster;
using static MultiDc.TestingHost.MultiDcTestCluster;

namespace MultiDc.Server.Tests.Leaders;

/// <summary>Real silos, whose rounds the test begins.</summary>
[Collection(nameof(GatheredCluster)), Trait("Tier", "cluster")]
public sealed class LeaderMoverTests(GatheredCluster shared)
{
    private MultiDcTestCluster Cluster => shared.Cluster;

    [Fact]
    public async Task A_new_keyspace_follows_its_load_and_then_its_operator_and_no_request_fails()
    {
        const string Name = "follows";
        await Cluster.CreateKeyspaceAsync(new KeyspaceDescriptor(Name, 6, default));
        await Cluster.WaitUntilAllRunAsync();
        using var stop = new CancellationTokenSource();
        var load = Task.WhenAll(Enumerable.Range(0, 12).Select(number => CountAsync($"counter {number}")));
        try
        {
            await UntilAsync(RoundAsync, static counts => counts is [0, 6, 0]);
            await shared.AlterAsync(Name, new() { PreferredLeaders = [new("dc3")] });
            await UntilAsync(RoundAsync, static counts => counts is [0, 0, 6]);
            await shared.AlterAsync(Name, new() { LeaderPolicy = LeaderPolicy.Spread });
            await UntilAsync(RoundAsync, static counts => counts is [2, 2, 2]);
        }
        finally
        {
            await stop.CancelAsync();
        }

        await load;

        async Task CountAsync(string key)
        {
            for (var count = 1; !stop.IsCancellationRequested; count++)
            {
                var added = await Cluster.ClientIn("dc2").WriteAsync(Name, Do.Add(key, 1), Patience);
                Assert.Equal(count, Assert.IsType<AppliedNumber>(added).Number);
                await Task.Delay(20);
            }
        }

        async Task<int[]> RoundAsync()
        {
            await RunAsync<LeaderMover>();
            return await shared.CountLeadersAsync(Name);
        }
    }

    [Fact]
    public async Task A_stretched_cluster_measures_its_distances_and_gathers_under_an_equal_load()
    {
        const string Name = "middle";
        await Cluster.CreateKeyspaceAsync(new KeyspaceDescriptor(Name, 3, default) { LeaderPolicy = LeaderPolicy.Spread });
        await Cluster.WaitUntilAllRunAsync();
        await UntilAsync(RoundAsync, static counts => counts is [1, 1, 1]);
        await shared.AlterAsync(Name, new() { LeaderPolicy = LeaderPolicy.Auto });
        await UntilAsync(RoundAsync, static counts => counts.Contains(3));

        async Task<int[]> RoundAsync()
        {
            var origins = Cluster.Silos[0].Services.GetRequiredService<SiloMetrics>().Origins;
            foreach (var datacenter in Cluster.Options.Datacenters)
            {
                origins.Add(Name, RequestOrigin.Of(new(datacenter)), LoadTrend.MinRequests);
            }

            await RunAsync<DistanceMeter>();
            await RunAsync<LeaderMover>();
            return await shared.CountLeadersAsync(Name);
        }
    }

    [Fact]
    public async Task Distances_are_measured_even_if_Orleans_never_fetches_the_other_silos_metadata()
    {
        var silo = Cluster.Silos.Single(static one => one.Datacenter.Value == "dc3").Services;
        var options = new MultiDcTopologyOptions { Datacenter = "dc3", Datacenters = [new() { Name = "dc1" }, new() { Name = "dc3" }] };
        await using var links = ActivatorUtilities.CreateInstance<DatacenterLinks>(silo, options);
        var topology = ActivatorUtilities.CreateInstance<SiloTopology>(silo, new NoMetadata());
        var meter = ActivatorUtilities.CreateInstance<DistanceMeter>(silo, links, topology);
        Assert.Null(Assert.Single(topology.SilosOf(new("dc1"))).Protocol);

        await UntilAsync(MeasureAsync, static distances => distances.Length == 1);

        async Task<DistanceReport[]> MeasureAsync()
        {
            await meter.RunAsync(CancellationToken.None);
            return meter.Read();
        }
    }

    [Fact]
    public async Task In_a_stretched_cluster_a_silos_own_client_uses_its_follower_if_the_leader_is_far()
    {
        var shard = new ShardId("far-leader", 0);
        await Cluster.CreateKeyspaceAsync(new KeyspaceDescriptor(shard.Keyspace, 1, default)
        {
            PreferredLeaders = [new("dc1")],
            HasFollowerCommits = true,
        });
        await UntilAsync(() => shared.CountLeadersAsync(shard.Keyspace), static counts => counts is [1, 0, 0]);
        var silo = Cluster.Silos.Single(static one => one.Datacenter.Value == "dc3").Services;
        var client = silo.GetRequiredService<IMultiDcClient>();
        Assert.True(silo.GetRequiredService<IDatacenterLinks>().TryGetLink(new("dc1"), out var link));
        await UntilAsync(MeasureAsync, static distance => distance is not null);

        // The silos share a process, so the distance is replaced by that of a WAN.
        for (var i = 0; i < LeastRoundTrip.Window; i++)
        {
            ((SameClusterLink)link).RoundTrips.Add(TimeSpan.FromMilliseconds(65));
        }

        try
        {
            await UntilAsync(
                () => client.PutAsync(shard.Keyspace, "key", "value"), result => result is Applied && Cluster.Raft.HasSeenOffer(shard));
            await UntilAsync(
                () => client.GetAsync(shard.Keyspace, "key"),
                static read => read is ReadServed { Datacenter.Value: "dc3", Entry: not null });
        }
        finally
        {
            await MeasureAsync();
        }

        async Task<TimeSpan?> MeasureAsync()
        {
            await RunAsync<DistanceMeter>();
            return link.Distance;
        }
    }

    [Fact]
    public async Task Only_the_requests_of_clients_count_and_not_the_steps_of_their_transactions()
    {
        Take();
        var batch = BatchOperation.Of(null, Enumerable.Range(0, 16).Select(static number => Do.Put($"counted {number}", "v")));
        Assert.IsType<AppliedBatch>(await Cluster.ClientIn("dc3").WriteAsync(Default, batch, Patience));
        Assert.IsType<ReadServed>(await Cluster.ClientIn("dc2").GetAsync(Default, "counted", Patience));
        Assert.IsType<ReadServed>(await Cluster.ClientIn("dc1").WithPriority().GetAsync(Default, "counted", Patience));
        Assert.Equal([RequestOrigin.Of(new("dc2")), RequestOrigin.Of(new("dc3"))], Take());

        HashSet<uint> Take() =>
        [
            .. Cluster.Silos.SelectMany(static silo => silo.Services.GetRequiredService<SiloMetrics>().Origins.Take())
                .Select(static count => count.Origin),
        ];
    }

    private Task RunAsync<TJob>()
        where TJob : IBackgroundJob => Task.WhenAll(
        Cluster.Silos.Select(static silo => silo.Services.GetServices<IBackgroundJob>().OfType<TJob>().Single().RunAsync(default)));

    private sealed class NoMetadata : ISiloMetadataCache
    {
        public SiloMetadata GetSiloMetadata(SiloAddress siloAddress) => SiloMetadata.Empty;
    }
}
