using MultiDc.Client;

namespace MultiDc.TestingHost.Tests;

public sealed class BoundClientTests
{
    [Fact]
    public async Task No_write_reaches_another_keyspace_or_a_later_one_of_the_same_name()
    {
        using var system = new InMemoryMultiDc();
        var client = system.Client;
        await client.CreateKeyspaceAsync("orders", 2);
        var bound = client.WritingOnlyTo((await client.ListKeyspacesAsync())!.Single(static one => one.Name == "orders"));
        Assert.Contains("only to keyspace 'orders'", Assert.IsType<Rejected>(await bound.PutAsync("default", "k", "v")).Detail);
        Assert.IsType<Applied>(await bound.PutAsync("orders", "k", "v"));

        await client.DropKeyspaceAsync("orders");
        await client.CreateKeyspaceAsync("orders", 2);
        WriteResult[] results =
        [
            await bound.PutAsync("orders", "k", "v"),
            await bound.PutAsync("orders", "k", "v", new TimeToLive(TimeSpan.FromHours(1))),
            await bound.InSession(new()).WithPriority().PutAsync("orders", "k", "v"),
        ];
        Assert.All(results, static result => Assert.Equal(RejectionReason.UnknownKeyspace, Assert.IsType<Rejected>(result).Reason));
        Assert.Empty(await client.ScanAsync("orders", "").ToListAsync());
    }
}
