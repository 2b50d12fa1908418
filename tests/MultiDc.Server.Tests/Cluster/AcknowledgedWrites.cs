using MultiDc.Client;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>Writes to distinct keys and remembers what was acknowledged, to ask for it later.</summary>
internal sealed class AcknowledgedWrites(string keyspace = "default", string prefix = "acknowledged")
{
    private readonly Dictionary<string, string> applied = [];
    private int next;

    public int Count => applied.Count;

    public IEnumerable<string> Keys => applied.Keys;

    public async Task WriteAsync(IMultiDcClient client, int count)
    {
        var keys = Enumerable.Range(next, count).Select(i => $"{prefix}/{i:0000}").ToArray();
        next += count;
        var outcomes = await Task.WhenAll(keys.Select(key => client.PutAsync(keyspace, key, $"value of {key}", MultiDcTestCluster.Patience)));
        for (var i = 0; i < count; i++)
        {
            Assert.True(outcomes[i] is Applied, $"write {i + 1} of {count}: {outcomes[i]}");
            applied.Add(keys[i], $"value of {keys[i]}");
        }
    }

    public async Task RequireAllAsync(IMultiDcClient client)
    {
        // Few at a time: a client rejects what would have to wait too long for a shard.
        var reads = new List<(string Key, ReadResult Read)>();
        foreach (var some in applied.Keys.Chunk(16))
        {
            reads.AddRange(await Task.WhenAll(some.Select(async key => (key, await client.GetAsync(keyspace, key, MultiDcTestCluster.Patience)))));
        }

        foreach (var (key, read) in reads)
        {
            Assert.True(read is ReadServed, $"a read was not served: {read}");
            var value = ((ReadServed)read).Entry?.ValueText();
            Assert.True(value == applied[key], $"violation: {key} was acknowledged, and is now {value ?? "gone"}");
        }
    }
}
