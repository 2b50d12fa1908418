using MultiDc.Client;
using MultiDc.Client.Patching;
using MultiDc.Grains;

namespace MultiDc.Server.Tests.Cluster;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class PatchClusterTests(SharedCluster shared)
{
    [Fact]
    public async Task A_patch_travels_to_the_leader_and_every_datacenter_stores_the_whole_value()
    {
        var keys = shared.Cluster.Client.Keyspace("default");
        var former = new byte[20_000];
        new Random(1).NextBytes(former);
        byte[] value = [.. former[300..], .. "one more line"u8];
        var revision = await keys.PutAsync("patched", former);

        // Sent as it is, so that a refusal cannot be hidden by the whole value.
        var patch = PatchEncoder.TryEncode(new("patched"u8.ToArray(), value), revision, former)!;
        var written = await keys.WriteAsync(BatchOperation.Of(null, [patch]));

        foreach (var client in shared.Cluster.Clients.Values)
        {
            var local = client.Keyspace("default").WithReadLevel(ReadLevel.AtLeast("patched", written.Revision));
            var entry = await local.GetEntryAsync("patched");
            Assert.Equal(value, entry!.Value.ToArray());
        }

        await keys.DeleteAsync("patched");
    }
}
