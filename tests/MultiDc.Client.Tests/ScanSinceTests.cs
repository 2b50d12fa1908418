using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>Scans that include a known write. Each value says which kind of read has served it.</summary>
public sealed class ScanSinceTests : IDisposable
{
    private static readonly Revision Written = new(5);
    private static readonly KeyspaceDescriptor Hashes = new("hashes", 8, [A, B, C]);

    private readonly FakeDatacenters world = new();
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;

    private Func<ScanRequest, ulong> localRevision = static _ => Written.Value;
    private ReadRejected? localRefusal;

    public ScanSinceTests()
    {
        var time = new FakeTimeProvider();
        var ring = RingSnapshot.Empty.WithKeyspace(Hashes).WithKeyspace(new("abroad", 8, [B]))
            .WithKeyspace(KeyspaceDescriptor.OfRanges("ranges", [Bytes("g")], [A, B, C]));
        world.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        world.Scan = (shard, at, request) =>
        {
            ring.TryGetGroup(shard.Keyspace, out var keyspace);
            return Task.FromResult(keyspace!.ShardOf(Bytes("{a}/1")) == shard ? Serve(at, request) : new([], false, null, Written));
        };
        router = new(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new MultiDcClient(world, new(world, time, NullLogger<RingCache>.Instance), router, new(), time, static () => 0.5);
    }

    public void Dispose() => router.Dispose();

    [Theory]
    [InlineData(4, "fresh fresh")]
    [InlineData(5, "a a")]
    [InlineData(6, "a a")]
    public async Task The_local_replica_answers_only_if_it_has_the_write(ulong applied, string expected)
    {
        localRevision = _ => applied;
        Assert.Equal(expected, await ScanAsync(client));
    }

    [Fact]
    public async Task Each_page_is_checked()
    {
        localRevision = static request => IsFirstPage(request) ? 5UL : 4UL;
        Assert.Equal("a fresh", await ScanAsync(client));
    }

    [Fact]
    public async Task A_refusal_leads_to_a_linearizable_scan()
    {
        localRefusal = new(RejectionReason.InvalidArgument, "no");
        Assert.Equal("fresh fresh", await ScanAsync(client));
    }

    [Theory]
    [InlineData("hashes", "{a")]
    [InlineData("ranges", "{a}/")]
    [InlineData("abroad", "{a}/")]
    public async Task Without_a_tag_a_hash_or_a_local_replica_it_is_linearizable(string keyspace, string prefix) =>
        Assert.Equal("fresh fresh", await ScanAsync(client, keyspace, prefix));

    [Fact]
    public async Task A_write_of_another_shard_makes_it_linearizable()
    {
        var other = Enumerable.Range(0, 100).Select(static number => $"{{{number}}}")
            .First(static key => Hashes.ShardOf(Bytes(key)) != Hashes.ShardOf(Bytes("{a}")));
        Assert.Equal("fresh fresh", await ScanAsync(client, written: other));
    }

    [Fact]
    public async Task In_a_session_it_is_linearizable() => Assert.Equal("fresh fresh", await ScanAsync(client.InSession(new())));

    private static async Task<string> ScanAsync(
        IMultiDcClient reader, string keyspace = "hashes", string prefix = "{a}/", string written = "owner/{a}")
    {
        var entries = reader.ScanSinceAsync(keyspace, KeyInterval.OfPrefix(prefix), written, Written);
        return string.Join(' ', await entries.Select(static entry => entry.ValueText()).ToArrayAsync());
    }

    private static bool IsFirstPage(ScanRequest request) => request.After is not { IsEmpty: false };

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    // Two keys, each on its own page.
    private ScanReply Serve(DatacenterId at, ScanRequest request)
    {
        var isFirst = IsFirstPage(request);
        var entry = new KeyValueEntry(Bytes(isFirst ? "{a}/1" : "{a}/2"), Bytes(request.MayBeStale ? $"{at}" : "fresh"), new(1), new(1), 1);
        return request.MayBeStale ? new([entry], isFirst, localRefusal, new(localRevision(request))) : new([entry], isFirst, null, new(9));
    }
}
