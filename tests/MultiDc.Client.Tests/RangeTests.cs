using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>
/// Keys from one up to another: scanned in both directions, counted and deleted, also of silos that know neither ends nor directions.
/// </summary>
public sealed class RangeTests : IDisposable
{
    private readonly FakeDatacenters world = new();
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;
    private readonly SortedSet<string> keys = new(StringComparer.Ordinal);
    private readonly List<ScanRequest> asked = [];
    private readonly List<int> askedShards = [];
    private readonly RingSnapshot ring =
        RingSnapshot.Empty.WithKeyspace(KeyspaceDescriptor.OfRanges("ranges", [Bytes("g"), Bytes("p")], [A, B, C]))
            .WithKeyspace(new("hashes", 5, [A, B, C]));

    public RangeTests()
    {
        world.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        world.Scan = (shard, _, request) => Task.FromResult(Scan(shard, request));
        world.Write = (_, request) =>
        {
            lock (keys)
            {
                keys.Remove(Text(request.Operation.Key));
            }

            return Task.FromResult<WriteResult>(new Applied(new(1)));
        };
        router = new(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new MultiDcClient(world, new(world, time, NullLogger<RingCache>.Instance), router, new(), time, static () => 0.5);
    }

    public void Dispose() => router.Dispose();

    [Theory]
    [InlineData("ranges")]
    [InlineData("hashes")]
    [Trait("Tier", "cluster")]
    public async Task A_range_is_scanned_and_counted(string keyspace)
    {
        var random = new Random(5);
        string[] ends = ["", "a", "a\0", "b", "g", "g0", "g00", "g\u007f", "p", "q5", "zz"];
        for (var i = 0; i < 3000; i++)
        {
            keys.Add($"{(char)('a' + random.Next(26))}{random.Next(1000)}");
        }

        keys.UnionWith(ends.Skip(1));
        foreach (var (from, before) in ends.SelectMany(from => ends.Skip(1).Append(null).Select(before => (from, before))))
        {
            var expected = keys.Where(key =>
                string.CompareOrdinal(key, from) >= 0 && (before is null || string.CompareOrdinal(key, before) < 0)).ToArray();
            var range = KeyInterval.Between(from, before);
            Assert.Equal(expected, await ReadAsync(keyspace, range));
            Assert.Equal(expected.Length, await client.CountAsync(keyspace, range));
            Assert.All(expected, key => Assert.True(range.Contains(Bytes(key))));
            Assert.Equal(expected.Reverse(), await ReadAsync(keyspace, range, backwards: true));
        }

        Assert.Throws<ArgumentException>(static () => KeyInterval.Between("a", ""));
        byte[] none = null!;
        Assert.Throws<ArgumentException>(() => KeyInterval.Between("a"u8.ToArray(), none));
        foreach (var prefix in ends)
        {
            var expected = keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)).ToArray();
            Assert.Equal(expected, await ReadAsync(keyspace, KeyInterval.OfPrefix(prefix)));
            Assert.Equal(expected.Length, await client.CountAsync(keyspace, KeyInterval.OfPrefix(prefix)));
        }
    }

    [Fact]
    public async Task Only_shards_that_may_have_some_are_asked_and_for_no_more_than_that()
    {
        keys.UnionWith(["a", "h", "i", "q"]);
        Assert.Equal(["h"], await ReadAsync("ranges", KeyInterval.Between("g", "i")));
        Assert.Equal([1], askedShards);
        Assert.Equal("i", Text(Assert.Single(asked).Before!.Value));
        Assert.Equal(1, await client.CountAsync("ranges", KeyInterval.OfPrefix("q")));
        Assert.Equal([1, 2], askedShards);
        Assert.True(asked[1].KeysOnly);
        Assert.Empty(await ReadAsync("ranges", KeyInterval.Between("i", "h")));
    }

    [Fact]
    public async Task A_range_is_deleted_and_nothing_else()
    {
        for (var i = 0; i < 2500; i++)
        {
            keys.Add($"cart/{i}");
        }

        keys.UnionWith(["cart", "cart.", "cart0"]);
        Assert.Equal(new DeletedKeys(2500), await client.DeleteRangeAsync("hashes", KeyInterval.OfPrefix("cart/")));
        Assert.Equal(["cart", "cart.", "cart0"], keys);
        Assert.Equal(new DeletedKeys(0), await client.DeleteRangeAsync("hashes", KeyInterval.OfPrefix("cart/")));
        Assert.Equal(new DeletedKeys(3), await client.DeleteRangeAsync("hashes", KeyInterval.All));
    }

    [Fact]
    public async Task A_deletion_ends_at_the_first_key_that_stays_and_tells_it()
    {
        for (var i = 0; i < 2000; i++)
        {
            keys.Add($"{i:0000}");
        }

        var delete = world.Write;
        world.Write = (at, request) =>
            Text(request.Operation.Key) == "0500" ? Task.FromResult<WriteResult>(new Rejected(RejectionReason.InvalidArgument, "no"))
            : delete(at, request);
        var deleted = await client.DeleteRangeAsync("ranges", KeyInterval.All);
        Assert.False(deleted.IsComplete);
        Assert.Equal(("0500", "no"), (Text(deleted.Failure!.Key), Assert.IsType<Rejected>(deleted.Failure.Result).Detail));
        Assert.Equal(2000 - keys.Count, deleted.Count);

        // Of the first page some may have been deleted before anybody knew; no other was begun.
        Assert.InRange(deleted.Count, 0, 999);
        Assert.Equal(1000, keys.Count(static key => string.CompareOrdinal(key, "1000") >= 0));
    }

    [Fact]
    public async Task A_deletion_whose_keys_cannot_be_listed_says_so_and_deletes_what_was()
    {
        keys.UnionWith(["a", "b", "h"]);
        var scan = world.Scan;
        world.Scan = (shard, at, request) =>
            shard.Number == 1 ? Task.FromResult<ScanReply>(new([], false, new(RejectionReason.InvalidArgument, "no")))
            : scan(shard, at, request);
        var deleted = await client.DeleteRangeAsync("ranges", KeyInterval.All);
        Assert.Equal((2, null, RejectionReason.InvalidArgument), (deleted.Count, deleted.Failure, deleted.Refusal!.Reason));
        Assert.Equal(["h"], keys);
    }

    [Theory]
    [InlineData("hashes", KeyLimits.MaxKeyBytes + 1)]
    [InlineData("ranges", 10_000_000)]
    public async Task A_prefix_that_is_longer_than_a_key_is_refused_without_a_request(string keyspace, int length)
    {
        var prefix = Bytes(new string('k', length));

        var scan = await Assert.ThrowsAnyAsync<MultiDcUnavailableException>(
            async () => await client.ScanAsync(keyspace, prefix).ToListAsync());
        var count = await Assert.ThrowsAnyAsync<MultiDcUnavailableException>(
            () => client.CountAsync(keyspace, KeyInterval.OfPrefix(prefix)));
        var page = await client.ScanPageAsync(keyspace, prefix, 10);

        Assert.All([scan.Reason, count.Reason, page.Rejection!.Reason], static one => Assert.Equal(RejectionReason.InvalidArgument, one));
        Assert.Contains($"{length} bytes", scan.Message, StringComparison.Ordinal);
        Assert.Empty(asked);
    }

    [Fact]
    public async Task Long_bounds_select_the_same_keys_and_are_not_sent_whole()
    {
        var (lowest, highest) = (new string('b', KeyLimits.MaxKeyBytes), new string('d', KeyLimits.MaxKeyBytes));
        keys.UnionWith([lowest, "c", highest, "e"]);

        var range = KeyInterval.Between(new string('b', 1_000_000), new string('d', 1_000_000));
        var found = await client.ScanRangeAsync("hashes", range).Select(static entry => entry.KeyText()).ToListAsync();

        Assert.Equal(["c", highest], found);
        Assert.All(asked, static one => Assert.InRange(one.After!.Value.Length + one.Before!.Value.Length, 1, 3 * KeyLimits.MaxKeyBytes));
    }

    [Theory]
    [InlineData("hashes", "app/{cart-7}/", 1)]
    [InlineData("hashes", "app/{cart-7}", 1)]
    [InlineData("hashes", "app/{cart-7", 5)]
    [InlineData("hashes", "app/{}{cart-7}/", 5)]
    [InlineData("ranges", "app/{cart-7}/", 1)]
    public async Task A_prefix_with_a_whole_tag_asks_one_shard(string keyspace, string prefix, int calls)
    {
        keys.UnionWith(from start in (string[])["app/{cart-7}/", "app/{cart-77}/", "app/{}{cart-7}/"]
                       from i in Enumerable.Range(0, 9)
                       select $"{start}{i}");
        var expected = keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)).ToArray();
        var handle = client.Keyspace(keyspace);
        Assert.Equal(expected, await handle.ScanAsync(prefix).Select(static entry => entry.KeyText()).ToArrayAsync());
        Assert.Equal(calls, asked.Count);
        Assert.Equal(expected, (await client.ScanPageAsync(keyspace, Bytes(prefix), 100)).Entries.Select(static entry => entry.KeyText()));
        Assert.Equal(2 * calls, asked.Count);
        Assert.Equal(expected.Length, await handle.CountAsync(prefix));
        Assert.Equal(3 * calls, asked.Count);
        Assert.Equal(expected.Length, await handle.DeleteRangeAsync(KeyInterval.OfPrefix(prefix)));
        Assert.Equal(4 * calls, asked.Count);
    }

    [Fact]
    public async Task Clients_of_others_can_do_the_same()
    {
        IMultiDcClient others = new MinimalClient(client);
        keys.UnionWith(["a", "cart/1", "cart/2", "cart/3", "d"]);
        Assert.Equal(["cart/3", "cart/2"], await others.ScanRangeAsync("hashes", KeyInterval.Between("cart/2", "d"), backwards: true)
            .Select(static entry => entry.KeyText()).ToListAsync());
        Assert.Equal(3, await others.CountAsync("hashes", KeyInterval.OfPrefix("cart/")));
        Assert.Equal(new DeletedKeys(3), await others.DeleteRangeAsync("hashes", KeyInterval.OfPrefix("cart/")));
        Assert.Equal(["a", "d"], keys);
    }

    private async Task<List<string>> ReadAsync(string keyspace, KeyInterval range, bool backwards = false) =>
        await client.ScanRangeAsync(keyspace, range, backwards).Select(static entry => entry.KeyText()).ToListAsync();

    private ScanReply Scan(ShardId shard, ScanRequest request)
    {
        lock (asked)
        {
            asked.Add(request);
            askedShards.Add(shard.Number);
        }

        ring.TryGetGroup(shard.Keyspace, out var keyspace);
        byte[][] all;
        lock (keys)
        {
            all = [.. keys.Select(Bytes)
                .Where(key => keyspace!.ShardOf(key) == shard && key.AsSpan().StartsWith(request.Prefix.Span)
                && (request.After is not { } after || key.AsSpan().SequenceCompareTo(after.Span) > 0))];
        }

        all = [.. all.Where(key => request.Before is not { } before || key.AsSpan().SequenceCompareTo(before.Span) < 0)];
        all = request.Backwards ? [.. all.Reverse()] : all;

        var page = all.Take(Math.Min(request.MaxEntries, 100)).Select(static key => new KeyValueEntry(key, default, new(1), new(1), 1))
            .ToArray();
        return new(page, all.Length > page.Length, null) { IsBackwards = request.Backwards };
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
