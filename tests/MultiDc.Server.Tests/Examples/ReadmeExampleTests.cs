using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Server.Tests.Cluster;

namespace MultiDc.Server.Tests.Examples;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class ReadmeExampleTests(SharedCluster shared)
{
    [Fact]
    public async Task They_do_what_they_say()
    {
        var client = shared.Cluster.Client;
        using var locks = new MultiDcLocks(client, TimeProvider.System, Random.Shared.NextDouble);
        var examples = new ReadmeExamples(client, locks);

        var shop = client.Keyspace("default");
        Assert.Equal("hello", await ReadmeExamples.HandleAsync(client));
        Assert.Equal("""{"owner":"Ada","items":3}""", await shop.GetStringAsync("cart/42"));

        Assert.True((await ReadmeExamples.BatchAsync(shop)).Succeeded);
        var again = await ReadmeExamples.BatchAsync(shop);
        Assert.Equal((false, """{"owner":"Ada","items":3}"""), (again.Succeeded, again.Results[0].Entry!.ValueText()));
        Assert.Equal(-30, await shop.GetNumberAsync("{order-42}/total"));

        Assert.Equal((1, 2), (await ReadmeExamples.TimeToLiveAsync(shop), await ReadmeExamples.TimeToLiveAsync(shop)));
        var session = await client.GetLeaseAsync("default", "session/7", (await shop.GetEntryAsync("session/7"))!.Lease);
        Assert.Equal(30, Math.Round(session.Lease!.Remaining.TotalDays));

        await shop.PutAsync("order/2026-01-31", "tea");
        await shop.PutAsync("order/2026-02-01", "tea");
        Assert.Equal((1, 1), await ReadmeExamples.RangeAsync(shop));

        await shop.PutAsync("state", "open");
        Assert.Equal("paid", await ReadmeExamples.OutcomesAsync(client));

        await ConnectingExamples.LockAsync(locks.WithoutGuards(), static () => { });
        await using (var held = await locks.WithoutGuards().AcquireAsync("stock"))
        {
            await ConnectingExamples.GuardAsync(client, held);
        }

        Assert.Equal("yes", Assert.IsType<ReadServed>(await client.GetAsync("default", "{order-42}/shipped")).Entry!.ValueText());

        Assert.Equal("host-7", (await examples.SemaphoreAndElectionAsync())?.Holder);
        Assert.Equal("42", Assert.IsType<ReadServed>(await client.GetAsync("default", "{exports}/last")).Entry!.ValueText());
        Assert.Empty(await locks.GetSemaphoreHoldersAsync("default", "exports"));
        Assert.Null(await locks.Election("default", "billing", TimeSpan.FromSeconds(10)).GetLeaderAsync());

        var begun = new TaskCompletionSource();
        var watching = examples.WatchAsync(() => begun.TrySetResult(), until: 1);
        await Task.WhenAny(begun.Task, watching).WaitAsync(MultiDcTestCluster.Patience);
        await client.PutAsync("default", "cart/43", "1 item");
        Assert.Equal("default", WatchToken.Parse(await watching.WaitAsync(MultiDcTestCluster.Patience)).Keyspace);
    }
}
