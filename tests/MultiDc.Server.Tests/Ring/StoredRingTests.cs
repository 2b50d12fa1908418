using System.Collections.Immutable;
using System.Security.Cryptography;
using MultiDc.Ring;
using MultiDc.Server.Ring;
using MultiDc.Storage;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Ring;

/// <summary>The last ring in the silo's own store.</summary>
public sealed class StoredRingTests
{
    private readonly MemoryDisk disk = MultiDcTestCluster.NewDisk();

    [Fact]
    public async Task The_newest_ring_is_kept_however_large_it_is()
    {
        Assert.Null(await Open().GetAsync());
        foreach (var keyspaces in (int[])[1, 200, 150, 201, 3])
        {
            await Open().KeepAsync(Ring(keyspaces));
        }

        Assert.Equal(Ring(201), await Open().GetAsync());
        await Open().KeepAsync(Ring(203));
        Assert.Equal(Ring(203), await Open().GetAsync());
    }

    [Fact]
    public async Task What_was_not_written_whole_does_not_count_and_the_one_before_does()
    {
        await Open().KeepAsync(Ring(100));
        await Open().KeepAsync(Ring(101));
        await using var store = new MemoryReplicaStore(disk);
        await store.PutRecordAsync("ring-last/1/1", new byte[4096]);
        Assert.Equal(Ring(100), await Open().GetAsync());
        await store.PutRecordAsync("ring-last/0/0", new byte[] { 9 });
        Assert.Null(await Open().GetAsync());
    }

    [Fact]
    [Trait("Check", "true")]
    public async Task The_bytes_stay_what_they_are()
    {
        await Open().KeepAsync(Ring(1));
        await using var store = new MemoryReplicaStore(disk);
        var json = """{"format":10,"version":1,"members":[],"keyspaces":[{"name":"k000","shardCount":1,"datacenters":["ber"]}]}"""u8
            .ToArray();
        Assert.Equal([1, (byte)json.Length, 0, 0, 0, .. SHA256.HashData(json), .. json],
            (await store.GetRecordAsync("ring-last/1/0"))!.Value.ToArray());
    }

    private StoredRing Open() => new(new MemoryReplicaStore(disk));

    private static RingSnapshot Ring(int keyspaces) => new(
        new((ulong)keyspaces), [], [.. Enumerable.Range(0, keyspaces)
            .Select(static i => new KeyspaceDescriptor($"k{i:000}", 1, ImmutableArray.Create(new DatacenterId("ber"))))]);
}
