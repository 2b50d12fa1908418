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

    [Fact]
    public async Task A_delegating_client_keeps_both_the_wrapper_and_the_protection()
    {
        using var system = new InMemoryMultiDc();
        var seen = new List<string>();
        IMultiDcClient client = new NotingClient(system.Client, seen);
        await client.CreateKeyspaceAsync("orders", 2);
        var orders = (await client.ListKeyspacesAsync())!.Single(static one => one.Name == "orders");
        var bound = client.WritingOnlyTo(orders).InSession(new()).WithPriority();
        Assert.IsType<Applied>(await bound.PutAsync("orders", "k", "v"));

        await client.DropKeyspaceAsync("orders");
        await client.CreateKeyspaceAsync("orders", 2);

        Assert.Equal(RejectionReason.UnknownKeyspace, Assert.IsType<Rejected>(await bound.PutAsync("orders", "k", "v")).Reason);
        Assert.Equal(["orders", "orders"], seen);
        Assert.IsType<Applied>(await client.PutAsync("orders", "k", "v"));
    }

    private sealed class NotingClient(IMultiDcClient inner, List<string> seen) : DelegatingMultiDcClient(inner)
    {
        public override Task<WriteResult> PutAsync(
            string keyspace, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            seen.Add(keyspace);
            return base.PutAsync(keyspace, key, value, timeout, cancellationToken);
        }

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new NotingClient(inner, seen);
    }
}
