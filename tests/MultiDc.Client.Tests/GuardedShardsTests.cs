using MultiDc.Client.Transactions;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Tests;

public sealed class GuardedShardsTests
{
    [Fact]
    public void A_client_that_forgets_no_guard_keeps_only_the_latest()
    {
        var (keyspace, shards) = (new KeyspaceDescriptor("bank", 8, []), new GuardedShards());
        var batch = BatchOperation.Of(null, [Do.Delete("ada"), Do.Delete("bob")]);
        string[] names = [.. Enumerable.Range(0, 3 * GuardedShards.KeptKeys).Select(static number => $"order/{number}")];
        Array.ForEach(names, name => shards.Note(keyspace, batch with { Guard = new(name, 1) }));

        Assert.Empty(shards.Take(keyspace, names[^1], keyspace.ShardOf("bob"u8)));
        Assert.Equal(names[GuardedShards.KeptKeys..], Array.FindAll(names, TryTake));
        Assert.DoesNotContain(names, TryTake);

        bool TryTake(string name) => shards.Take(keyspace, name, keyspace.ShardOf("ada"u8)).Count == 1;
    }
}
