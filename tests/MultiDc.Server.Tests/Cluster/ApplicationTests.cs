using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>What an application does in its first hour, against real silos.</summary>
[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class ApplicationTests(SharedCluster shared)
{
    private MultiDcTestCluster Cluster => shared.Cluster;

    private IMultiDcClient Other => Cluster.Clients[new("dc3")];

    [Fact]
    public async Task A_value_of_a_type_is_exchanged_between_datacenters()
    {
        var cart = new Dictionary<string, int> { ["tea"] = 2 };
        var (here, there) = (Cluster.Client.Keyspace("default"), Other.Keyspace("default"));
        var first = await here.PutValueAsync("typed", cart);
        Assert.Equal(cart, await there.GetValueAsync<Dictionary<string, int>>("typed"));
        var second = await there.TryPutValueAsync("typed", new Dictionary<string, int> { ["tea"] = 3 }, first);
        Assert.NotNull(second);
        Assert.Null(await here.TryPutValueAsync("typed", cart, first));

        var hour = new TimeToLive(TimeSpan.FromHours(1));
        var bound = await there.WithGuard(new("typed", 5)).TryPutValueAsync("typed", cart, second, hour);
        Assert.Null(await there.TryPutValueAsync("typed", cart, second, hour));
        var stale = await Assert.ThrowsAnyAsync<MultiDcRejectedException>(
            () => there.WithGuard(new("typed", 4)).TryPutValueAsync("typed", cart, bound, hour));
        Assert.Equal(RejectionReason.FencingTokenStale, stale.Reason);
        var entry = await there.GetEntryAsync("typed");
        Assert.Equal(bound, entry!.ModifyRevision);
        Assert.False(entry.Lease.IsNone);
    }

    [Fact]
    public async Task A_key_ends_with_its_time_to_live_unless_it_is_put_anew()
    {
        var second = new TimeToLive(TimeSpan.FromSeconds(1));
        var begin = Assert.IsType<Applied>(await Cluster.Client.PutAsync("default", "{ttl}ends", "v", second)).Revision;
        Assert.IsType<Applied>(await Cluster.Client.PutAsync("default", "{ttl}stays", "v", second));
        Assert.IsType<Applied>(await Other.PutAsync("default", "{ttl}stays", "for good"));
        var removal = await Other.WatchKeyAsync("default", "{ttl}ends", WatchStart.After(begin)).SelectMany(static batch => batch.Events)
            .FirstAsync().AsTask().WaitAsync(MultiDcTestCluster.Patience);
        Assert.Null(removal.Entry);
        Assert.Null(Assert.IsType<ReadServed>(await Cluster.Client.GetAsync("default", "{ttl}ends")).Entry);
        Assert.Equal("for good", Assert.IsType<ReadServed>(await Cluster.Client.GetAsync("default", "{ttl}stays")).Entry?.ValueText());
    }

    [Fact]
    public async Task A_counter_and_a_step_of_a_batch_end_with_their_time_to_live()
    {
        var (shop, second) = (Cluster.Client.Keyspace("default"), TimeSpan.FromSeconds(1));
        var batch = await shop.BatchAsync([Do.Add("{window}n", 5, second), Do.Add("{window}n", 1), Do.PutValue("{window}v", 7, second)]);
        Assert.Equal([5, 6, null], batch.Results.Select(static step => step.Number));
        var ended = await shop.WatchPrefixAsync("{window}", WatchStart.After(batch.Revision)).SelectMany(static one => one.Events).Take(2)
            .ToArrayAsync().AsTask().WaitAsync(MultiDcTestCluster.Patience);
        Assert.Equal([("{window}n", null), ("{window}v", null)], ended.Select(static change => (change.KeyText(), change.ValueText())));
        Assert.Equal(1, await shop.AddAsync("{window}n", 1, new TimeToLive(second)));
    }

    [Fact]
    public async Task Updates_from_two_datacenters_at_once_count_once_each_and_keep_the_time_to_live()
    {
        MultiDcKeyspace[] shops = [Cluster.Client.Keyspace("default"), Other.Keyspace("default")];
        await shops[0].PutValueAsync("updated", 0, new TimeToLive(TimeToLive.MaxLength));
        var before = (await shops[0].GetEntryAsync("updated"))!;
        var sums = await Task.WhenAll(Enumerable.Range(0, 20).Select(i => shops[i % 2].UpdateAsync<int>("updated", static n => n + 1)));
        Assert.Equal(Enumerable.Range(1, 20), sums.Order());
        var after = (await shops[1].GetEntryAsync("updated"))!;
        Assert.Equal((false, before.Lease), (after.Lease.IsNone, after.Lease));
        Assert.False(await shops[0].TryDeleteAsync("updated", before.ModifyRevision));
        Assert.True(await shops[0].TryDeleteAsync("updated", after.ModifyRevision));
    }

    [Fact]
    public async Task A_range_is_scanned_in_both_directions_counted_and_deleted()
    {
        var keys = Enumerable.Range(0, 600).Select(static i => $"range/{i:000}").ToArray();
        await Parallel.ForEachAsync(keys, async (key, stop) =>
            Assert.IsType<Applied>(await Cluster.Client.PutAsync("default", key, "v", cancellationToken: stop)));
        var range = KeyInterval.Between("range/100", "range/500");
        Assert.Equal(keys[100..500], await Other.ScanRangeAsync("default", range).Select(static entry => entry.KeyText()).ToArrayAsync());
        Assert.Equal(keys[100..500].Reverse(), await Other.ScanRangeAsync("default", range, backwards: true)
            .Select(static entry => entry.KeyText()).ToArrayAsync());
        Assert.Equal(400, await Other.CountAsync("default", range));
        Assert.Equal(new DeletedKeys(400), await Other.DeleteRangeAsync("default", range));
        Assert.Equal(200, await Cluster.Client.CountAsync("default", KeyInterval.OfPrefix("range/")));
        Assert.Equal(new DeletedKeys(200), await Cluster.Client.DeleteRangeAsync("default", KeyInterval.OfPrefix("range/")));
    }

    [Fact]
    public async Task A_silo_and_a_client_are_healthy()
    {
        foreach (var services in (IServiceProvider[])[Cluster.Silos[0].Services, Cluster.ClientServices])
        {
            var check = Registration().Factory(services);
            var result = await Cluster.WaitAsync(
                "all is well",
                () => check.CheckHealthAsync(new() { Registration = Registration() }),
                static result => result.Status == HealthStatus.Healthy,
                static result => $"{result.Status}: {result.Description}");
            Assert.Equal(["dc1", "dc2", "dc3"], result.Data.Keys);
        }
    }

    private static HealthCheckRegistration Registration()
    {
        var services = new ServiceCollection();
        services.AddHealthChecks().AddMultiDc();
        return Assert.Single(services.BuildServiceProvider()
            .GetRequiredService<Microsoft.Extensions.Options.IOptions<HealthCheckServiceOptions>>().Value.Registrations);
    }
}
