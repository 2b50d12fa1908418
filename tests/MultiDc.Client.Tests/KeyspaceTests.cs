using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

public sealed class KeyspaceTests : IDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);
    private readonly FakeDatacenters world = new();
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;
    private RingSnapshot ring = RingSnapshot.Empty.WithKeyspace(KeyspaceDescriptor.OfRanges("ranges", [Bytes("g"), Bytes("p")], [A, B, C])).WithKeyspace(new("orders", 1, [A, B, C]));

    public KeyspaceTests()
    {
        world.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        router = new(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new MultiDcClient(world, new(world, time, NullLogger<RingCache>.Instance, Period), router, new(), time, static () => 0.5);
    }

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task Ranges_are_scanned_one_after_the_other_and_only_as_far_as_the_scan_goes()
    {
        var asked = new List<int>();
        world.Scan = (shard, _, request) =>
        {
            asked.Add(shard.Number);
            var keys = new[] { "a b c", "g h", "p" }[shard.Number].Split(' ').Where(k => k.StartsWith(Encoding.UTF8.GetString(request.Prefix.Span), StringComparison.Ordinal)).ToArray();
            var after = request.After is { } last ? Array.IndexOf(keys, Encoding.UTF8.GetString(last.Span)) + 1 : 0;
            return Task.FromResult<ScanReply>(new([.. keys.Skip(after).Take(2).Select(static k => new KeyValueEntry(Bytes(k), default, new(1), new(1), 1))], after + 2 < keys.Length, null));
        };
        Assert.Equal(["a", "b", "c", "g", "h", "p"], await KeysAsync(""));
        Assert.Equal([0, 0, 1, 2], asked);
        asked.Clear();
        Assert.Equal(["h"], await KeysAsync("h"));
        Assert.Equal([1], asked);
        asked.Clear();
        await foreach (var _ in client.ScanPagedAsync("ranges", KeyInterval.All))
        {
            break;
        }

        Assert.Equal([0], asked);

        async Task<string[]> KeysAsync(string prefix) => await client.ScanAsync("ranges", prefix).Select(static entry => entry.KeyText()).ToArrayAsync();
    }

    [Fact]
    public async Task A_creation_that_stays_unavailable_is_retried_ever_less_often()
    {
        var attempts = 0;
        world.DefineKeyspace = (at, _) =>
        {
            Interlocked.Add(ref attempts, at == A ? 1 : 0);
            return Task.FromResult<WriteResult>(new Rejected(RejectionReason.Unavailable, "a datacenter is down"));
        };

        var creation = client.CreateKeyspaceAsync("new", 1);
        while (!creation.IsCompleted)
        {
            time.Advance(TimeSpan.FromMilliseconds(50));
            await Task.Delay(1);
        }

        Assert.IsType<Rejected>(await creation);
        Assert.InRange(attempts, 1, 14);
    }

    [Fact]
    public async Task Writes_and_reads_go_to_the_shard_that_has_the_key()
    {
        await client.PutAsync("ranges", "h", "v");
        await client.GetAsync("ranges", "h");
        Assert.Equal(new ShardId("ranges", 1), ring.Keyspaces[1].ShardOf(Bytes("h")));
        Assert.Single(world.Writes);
    }

    [Fact]
    public async Task What_was_altered_is_learnt_while_the_client_goes_on()
    {
        world.ReadStale = static (at, _) => Task.FromResult<ReadResult>(new ReadServed(null, new(1), Datacenter: at));
        world.Read = static (at, _) => Task.FromResult<ReadResult>(new ReadServed(null, new(1), TimeSpan.Zero, at, ReadLevelKind.Linearizable));
        Assert.Equal(ReadLevelKind.Linearizable, await LevelAsync());
        ring = ring.WithChange("orders", new() { ReadDefault = new(ReadLevelKind.Local), MaxValueBytes = 2 });
        time.Advance(Period);
        Assert.Equal(ReadLevelKind.Linearizable, await LevelAsync());
        Assert.Single(world.RingCalls);
        time.Advance(TimeSpan.FromMilliseconds(1));
        await LevelAsync();
        Assert.Equal(2, world.RingCalls.Count);
        Assert.Equal(ReadLevelKind.Local, await LevelAsync());
        Assert.Equal(2, world.RingCalls.Count);
        Assert.Contains("allows at most 2", Assert.IsType<Rejected>(await client.PutAsync("orders", "k", "abc")).Detail);
        Assert.Empty(world.Writes);

        async Task<ReadLevelKind> LevelAsync() => Assert.IsType<ReadServed>(await client.GetAsync("orders", "k")).Level;
    }

    [Fact]
    public async Task The_silo_chooses_the_datacenters_and_judges_the_settings()
    {
        var asked = new List<KeyspaceDescriptor>();
        var refusal = new Rejected(RejectionReason.InvalidArgument, "no");
        world.DefineKeyspace = (_, keyspace) =>
        {
            asked.Add(keyspace);
            return Task.FromResult<WriteResult>(refusal);
        };

        Assert.Equal(refusal, await client.CreateKeyspaceAsync("new", 0));

        Assert.Empty(Assert.Single(asked).Datacenters);
        Assert.Equal(["orders", "ranges"], (await client.ListKeyspacesAsync())!.Select(static k => k.Name));
    }

    [Fact]
    public async Task A_created_keyspace_is_known_at_once_even_if_the_local_datacenter_lags()
    {
        world.DefineKeyspace = static (at, _) =>
            Task.FromResult<WriteResult>(at == A ? new Rejected(RejectionReason.Unavailable, "no leader") : new Applied(new(1)));
        var changed = ring.WithKeyspace(new("new", 1, [A, B, C]));
        world.Ring = at => Task.FromResult<RingSnapshot?>(at == A ? ring : changed);

        Assert.IsType<Applied>(await client.CreateKeyspaceAsync("new", 1));
        Assert.IsType<Applied>(await client.PutAsync("new", "k", "v"));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
