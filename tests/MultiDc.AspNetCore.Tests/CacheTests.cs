using System.Buffers;
using System.Collections.Concurrent;
using CsCheck;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;

namespace MultiDc.AspNetCore.Tests;

public sealed class CacheTests : IDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromTicks(1);
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(10);
    private static readonly DistributedCacheEntryOptions Sliding = new() { SlidingExpiration = Window };

    private readonly FakeTimeProvider clock = new(new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly MemoryFarm farm;
    private readonly FarmProcess process;
    private readonly IBufferDistributedCache cache;

    public CacheTests()
    {
        farm = new(clock);
        process = farm.Build(static host => host.Services.AddDistributedMemoryCache().AddMultiDcCache());
        cache = (IBufferDistributedCache)process.Get<IDistributedCache>();
    }

    public void Dispose() => farm.Dispose();

    [Theory]
    [InlineData(0)]
    [InlineData(128)]
    [InlineData(16 * 1024)]
    [InlineData((1024 * 1024) - 25)]
    public async Task Bytes_come_back_through_every_member(int size)
    {
        var bytes = new byte[size];
        new Random(size).NextBytes(bytes);
        var (first, written) = (new Segment(new byte[] { 1, 2 }.Concat(bytes[..(size / 2)]).ToArray()), new ArrayBufferWriter<byte>());
        var pieces = new ReadOnlySequence<byte>(first, 2, first.Append((byte[])[.. bytes[(size / 2)..], 3]), size - (size / 2));

        cache.Set("array", bytes, new());
        await cache.SetAsync("array later", bytes, new());
        cache.Set("pieces", pieces, new());
        await cache.SetAsync("pieces later", pieces, new());

        foreach (var key in new[] { "array", "array later", "pieces", "pieces later" })
        {
            Assert.Equal(bytes, cache.Get(key));
            Assert.Equal(bytes, await cache.GetAsync(key));
            written.Clear();
            Assert.True(cache.TryGet(key, written));
            Assert.True(await cache.TryGetAsync(key, written));
            Assert.Equal([.. bytes, .. bytes], written.WrittenSpan.ToArray());
        }
    }

    [Fact]
    public async Task A_removed_entry_is_a_miss_that_writes_nothing()
    {
        await cache.SetAsync("a", [1], Sliding);
        cache.Remove("a");
        await cache.RemoveAsync("a");
        cache.Refresh("a");

        var written = new ArrayBufferWriter<byte>();
        Assert.False(cache.TryGet("a", written));
        Assert.Equal(0, written.WrittenCount);
        Assert.Null(cache.Get("a"));
        Assert.Empty(await farm.KeysAsync());
    }

    [Theory]
    [InlineData(0.05)]
    [InlineData(300)]
    [InlineData(30 * 86_400)]
    [InlineData(1000 * 86_400)]
    public async Task An_absolute_expiration_is_exact(double seconds)
    {
        var life = TimeSpan.FromSeconds(seconds);
        await cache.SetAsync("relative", [1], new() { AbsoluteExpirationRelativeToNow = life });
        await cache.SetAsync("moment", [1], new() { AbsoluteExpiration = (clock.GetUtcNow() + life).ToOffset(TimeSpan.FromHours(5)) });
        clock.Advance(life - Tick);
        Assert.NotNull(await cache.GetAsync("relative"));
        Assert.NotNull(await cache.GetAsync("moment"));

        clock.Advance(Tick);
        Assert.Null(await cache.GetAsync("relative"));
        Assert.Null(await cache.GetAsync("moment"));
    }

    [Fact]
    public async Task Reads_and_refreshes_of_any_process_slide_an_entry_by_exactly_its_window()
    {
        var other = farm.Build(static host => host.Services.AddMultiDcCache()).Get<IDistributedCache>();
        await cache.SetAsync("a", [1], Sliding);
        clock.Advance(TimeSpan.FromSeconds(1));
        Assert.NotNull(await other.GetAsync("a"));
        clock.Advance(Window - Tick);
        await cache.RefreshAsync("a");
        clock.Advance(Window - Tick);
        Assert.Equal([1], await other.GetAsync("a"));

        clock.Advance(Window);
        await cache.RefreshAsync("a");
        Assert.Null(await cache.GetAsync("a"));
    }

    [Fact]
    public async Task No_read_slides_an_entry_past_its_absolute_expiration()
    {
        await cache.SetAsync("a", [1], new() { SlidingExpiration = Window, AbsoluteExpirationRelativeToNow = Window * 1.5 });
        clock.Advance(Window * 0.75);
        Assert.NotNull(await cache.GetAsync("a"));
        clock.Advance((Window * 0.75) - Tick);
        Assert.NotNull(await cache.GetAsync("a"));
        clock.Advance(Tick);
        Assert.Null(await cache.GetAsync("a"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(365 * 24)]
    public async Task A_sliding_entry_from_a_clock_that_was_ahead_lives_while_it_is_read(int hours)
    {
        var ahead = new FakeTimeProvider(clock.GetUtcNow().AddHours(hours));
        var other = farm.Build(host => host.Services.AddSingleton<TimeProvider>(ahead).AddMultiDcCache()).Get<IDistributedCache>();
        await other.SetAsync("a", [1], Sliding);
        for (var i = 0; i < 4; i++)
        {
            clock.Advance(Window / 2);
            Assert.NotNull(await cache.GetAsync("a"));
        }

        Assert.NotNull(await other.GetAsync("a"));
        clock.Advance(Window * 2);
        Assert.Null(await cache.GetAsync("a"));
    }

    [Fact]
    public async Task Reads_within_a_second_slide_once()
    {
        await cache.SetAsync("a", [1], Sliding);
        for (var i = 0; i < 19; i++)
        {
            clock.Advance(TimeSpan.FromMilliseconds(100));
            await cache.GetAsync("a");
        }

        Assert.Equal(2UL, (await farm.Keys.GetEntryAsync("shop/cache/a"))!.Version);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_slide_does_not_undo_what_another_process_has_set_or_removed(bool removes)
    {
        var other = farm.Build(static host => host.Services.AddMultiDcCache()).Get<IDistributedCache>();
        await cache.SetAsync("a", [1], Sliding);
        clock.Advance(Window / 2);
        process.Faults.NextWrites(WriteFault.Custom(async send =>
        {
            await (removes ? other.RemoveAsync("a") : other.SetAsync("a", [2], Sliding));
            return await send();
        }));

        await cache.RefreshAsync("a");
        Assert.Equal(removes ? null : [2], await cache.GetAsync("a"));
    }

    [Fact]
    public async Task Simultaneous_readers_share_one_slide_even_if_their_answers_come_after_it()
    {
        var (writes, answers) = (0, new ConcurrentQueue<TaskCompletionSource>());
        var client = WrappedClient.Around(farm.MultiDc.Client, (arguments, result) =>
        {
            Interlocked.Add(ref writes, arguments.OfType<WriteOperation>().Count());
            return result is Task<ReadResult> read ? HoldAsync(read) : result;
        });
        var reader = farm.Build(host => host.Services.AddSingleton(client).AddMultiDcCache()).Get<IDistributedCache>();
        await cache.SetAsync("a", new byte[200_000], Sliding);
        for (var round = 0; round < 5; round++)
        {
            clock.Advance(TimeSpan.FromSeconds(1));
            Task[] reads = [.. Enumerable.Range(0, 100).Select(i => i % 2 == 0 ? reader.GetAsync("a") : reader.RefreshAsync("a"))];
            await Eventually.HoldsAsync(() => answers.Count == 100);
            while (answers.TryDequeue(out var answer))
            {
                answer.SetResult();
                await (answers.Count == 50 ? Task.WhenAny(reads) : Task.CompletedTask);
            }

            await Task.WhenAll(reads);
        }

        Assert.Equal((5, 6UL), (writes, (await farm.Keys.GetEntryAsync("shop/cache/a"))!.Version));

        async Task<ReadResult> HoldAsync(Task<ReadResult> read)
        {
            var (result, answer) = (await read, new TaskCompletionSource());
            answers.Enqueue(answer);
            await answer.Task;
            return result;
        }
    }

    [Fact]
    public async Task A_slide_outlives_the_reader_that_began_it()
    {
        await cache.SetAsync("a", [1], Sliding);
        clock.Advance(Window / 2);
        using var leaving = new CancellationTokenSource();
        var (begun, goOn) = (new TaskCompletionSource(), new TaskCompletionSource());
        process.Faults.NextWrites(
            WriteFault.Custom(async send =>
            {
                begun.SetResult();
                await goOn.Task;
                return await send();
            }),
            WriteFault.Reject(RejectionReason.QuotaExceeded));

        var first = cache.GetAsync("a", leaving.Token);
        await begun.Task.WaitAsync(Eventually.Patience);
        var second = cache.RefreshAsync("a");
        await leaving.CancelAsync();
        goOn.SetResult();

        await second;
        await Task.WhenAny(first);
        Assert.Equal(2UL, (await farm.Keys.GetEntryAsync("shop/cache/a"))!.Version);
    }

    [Fact]
    public async Task A_slide_that_fails_spoils_a_refresh_but_no_read()
    {
        await cache.SetAsync("a", [1], Sliding);
        clock.Advance(Window / 2);
        process.Faults.NextWrites(WriteFault.Reject(RejectionReason.QuotaExceeded), WriteFault.RequestLost);
        Assert.Equal([1], await cache.GetAsync("a"));
        Assert.True(process.Log.Has(6401));
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(() => cache.RefreshAsync("a"));
    }

    [Fact]
    public async Task A_request_that_only_reads_its_session_waits_for_one_read()
    {
        await cache.SetAsync("a", [1], Sliding);
        clock.Advance(Window / 4);
        var reads = 0;
        process.Faults.OnRead = (_, _) =>
        {
            reads++;
            return null;
        };
        var slide = HoldWrites(1);

        Assert.Equal([1], await cache.GetAsync("a").WaitAsync(Eventually.Patience));
        await cache.RefreshAsync("a").WaitAsync(Eventually.Patience);

        Assert.Equal(1, reads);
        await slide.LetGoAsync();
        clock.Advance(Window - Tick);
        Assert.Equal([1], await cache.GetAsync("a"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_request_waits_for_a_read_and_a_write_if_it_changes_its_session_and_for_a_read_if_it_ignores_it(bool changes)
    {
        await cache.SetAsync("a", [1], Sliding);
        clock.Advance(Window / 4);
        var requests = new List<string>();
        var slide = HoldWrites(1);
        process.Faults.OnRead = (_, _) =>
        {
            requests.Add("read");
            return null;
        };
        process.Faults.OnWrite = (_, _) =>
        {
            requests.Add("write");
            return null;
        };

        await (changes ? cache.GetAsync("a") : cache.RefreshAsync("a")).WaitAsync(Eventually.Patience);
        await Eventually.HoldsAsync(() => slide.Count == 1);
        if (changes)
        {
            await cache.SetAsync("a", [2], Sliding).WaitAsync(Eventually.Patience);
        }

        // The first write is the slide, which has not been answered.
        Assert.Equal(changes ? ["read", "write", "write"] : ["read", "write"], requests);
        await slide.LetGoAsync();
    }

    [Fact]
    public async Task A_slide_is_one_write_that_does_not_carry_the_entry()
    {
        using var tapped = new Testing.Links.TappedMultiDc();
        var counted = farm.Build(host => host.Services.AddSingleton(tapped.Client).AddMultiDcCache()).Get<IDistributedCache>();
        var session = new byte[20_000];
        new Random(1).NextBytes(session);
        await counted.SetAsync("a", session, Sliding);
        Assert.InRange(Assert.Single(tapped.TakeWrites()), 3 * session.Length, 4 * session.Length);

        // Each read comes so late that it waits for its slide. The entry is still there only if the last slide has moved its end.
        for (var round = 0; round < 3; round++)
        {
            clock.Advance(Window * 0.75);
            Assert.Equal(session, await counted.GetAsync("a"));
            Assert.InRange(Assert.Single(tapped.TakeWrites()), 1, session.Length / 20);
        }

        Assert.False((await tapped.Client.Keyspace("default").GetEntryAsync("shop/cache/a"))!.Lease.IsNone);
    }

    [Fact]
    public async Task A_late_slide_does_not_revive_a_removed_entry()
    {
        await cache.SetAsync("a", [1], Sliding);
        clock.Advance(Window / 4);
        var slide = HoldWrites(1);
        await cache.GetAsync("a").WaitAsync(Eventually.Patience);

        await cache.RemoveAsync("a");
        await slide.LetGoAsync();

        Assert.Null(await cache.GetAsync("a"));
    }

    [Fact]
    public async Task Readers_wait_for_their_slides_when_the_background_is_full()
    {
        string[] keys = [.. Enumerable.Range(0, 17).Select(static number => $"k{number}")];
        await Task.WhenAll(keys.Select(key => cache.SetAsync(key, new byte[1_000_000], Sliding)));
        clock.Advance(Window / 4);
        var slides = HoldWrites(keys.Length);
        await Task.WhenAll(keys[..^1].Select(key => cache.GetAsync(key))).WaitAsync(Eventually.Patience);

        var last = cache.GetAsync(keys[^1]);

        await Eventually.HoldsAsync(() => slides.Count == keys.Length);
        Assert.False(last.IsCompleted);
        await slides.LetGoAsync();
        Assert.NotNull(await last);
    }

    [Fact]
    public async Task Reads_name_their_level_and_do_not_follow_the_default_of_the_keyspace()
    {
        var levels = new List<ReadLevel>();
        var client = WrappedClient.Around(farm.MultiDc.Client, (arguments, result) =>
        {
            levels.AddRange(arguments.OfType<ReadLevel>());
            return result;
        });
        foreach (var bound in new TimeSpan?[] { null, Window })
        {
            var reader = farm.Build(host => host.Services.AddSingleton(client).AddMultiDcCache(o => o.MaxStaleness = bound));
            await reader.Get<IDistributedCache>().GetAsync("a");
        }

        Assert.Equal([ReadLevel.Linearizable, ReadLevel.BoundedStaleness(Window)], levels);
    }

    [Fact]
    public async Task Entries_that_have_ended_free_their_space()
    {
        await cache.SetAsync("absolute", [1], new() { AbsoluteExpirationRelativeToNow = Window });
        await cache.SetAsync("slid", [1], Sliding);
        await cache.SetAsync("kept", [1], Sliding);
        await cache.SetAsync("kept", [1], new());
        await cache.SetAsync("endless", [1], new() { SlidingExpiration = TimeSpan.MaxValue, AbsoluteExpiration = DateTimeOffset.MaxValue });
        clock.Advance(Window / 2);
        await cache.GetAsync("slid");
        clock.Advance(Window * 1.2);

        await Eventually.HoldsAsync(async () => (await farm.KeysAsync()).Length == 2);
        Assert.NotNull(await cache.GetAsync("kept"));
        Assert.NotNull(await cache.GetAsync("endless"));
    }

    [Fact]
    public async Task Odd_keys_are_kept_apart()
    {
        var text = new string('x', 5000);
        string[] keys =
        [
            "", " ", "a", "A", "{a}", "}{", "%", "%25", "%%", "\0", "\n", "../keys", "\uD83D", "\uDE00", "%D83D", "😀", "\uFFFD", text,
            text + "x", text + "\uD83D", text + "\uDE00", new string('€', 1024), "a" + new string('€', 1024),
            text[..1013], text[..1014],
        ];
        foreach (var (number, key) in keys.Index())
        {
            await cache.SetAsync(key, [(byte)number], new());
        }

        Assert.All(keys.Index(), one => Assert.Equal(one.Index, Assert.Single(cache.Get(one.Item)!)));
        Assert.Equal(keys.Length, (await farm.KeysAsync("shop/cache/")).Length);
    }

    [Fact]
    public void Random_keys_are_kept_apart()
    {
        int[] lengths = [0, 966, 1010, 1500];
        var ends = Gen.Char["%25D8{}a€\uD800\uDC00"].Array[0, 4].Select(static chars => new string(chars));
        Gen.Select(Gen.Int[0, 3].Select(i => lengths[i]), ends, ends).Sample(
            (length, one, other) =>
            {
                var start = new string('k', length);
                cache.Set(start + one, [1], new());
                cache.Set(start + other, [2], new());
                Assert.Equal(one == other ? 2 : 1, cache.Get(start + one)![0]);
            },
            iter: 200,
            threads: 1);
    }

    [Fact]
    [Trait("Check", "true")]
    public async Task Keys_and_values_are_stored_as_ever()
    {
        const string Golden = "01" + "007C1D28D9C4E208" + "00284124E0C4E208" + "00BCA06501000000" + "CAFE";
        await cache.SetAsync("50%\uD83D", [0xCA, 0xFE], new() { SlidingExpiration = Window, AbsoluteExpirationRelativeToNow = Window * 6 });
        Assert.Equal(Golden, Convert.ToHexString((await farm.Keys.GetBytesAsync("shop/cache/50%25%D83D"))!));

        var hashed = $"shop/cache/{new string('x', 968)}%%RRh8wCVlteMbTfFbTC7Jt8K-mVN7swX6GNS7NP9ic3E";
        await farm.Keys.PutAsync(hashed, Convert.FromHexString(Golden));
        Assert.Equal([0xCA, 0xFE], await cache.GetAsync(new string('x', 2000)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("01")]
    [InlineData("02FFFFFFFFFFFFFF7FFFFFFFFFFFFFFF7F0000000000000000CAFE")]
    [InlineData("01FFFFFFFFFFFFFF7FFFFFFFFFFFFFFF7FFFFFFFFFFFFFFFFFCAFE")]
    public async Task A_value_of_another_format_is_a_miss_that_is_logged(string hex)
    {
        await farm.Keys.PutAsync("shop/cache/a", Convert.FromHexString(hex));
        Assert.Null(await cache.GetAsync("a"));
        Assert.Contains("shop/cache/a", Assert.Single(process.Log.Of(6400)));
    }

    [Fact]
    public async Task Wrong_arguments_change_nothing()
    {
        var large = await Assert.ThrowsAsync<ArgumentException>(() => cache.SetAsync("a", new byte[(1024 * 1024) - 24], new()));
        Assert.Contains("'shop/cache/a' has 1048552 bytes, and MultiDc holds at most 1048551", large.Message);
        Assert.Throws<ArgumentOutOfRangeException>(() => cache.Set("a", [1], new() { AbsoluteExpiration = clock.GetUtcNow() }));
        Assert.Throws<ArgumentNullException>(() => cache.Get(null!));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cache.SetAsync("a", [1], new(), new(canceled: true)));
        Assert.Empty(await farm.KeysAsync());
    }

    [Fact]
    public async Task A_keyspace_that_is_missing_is_named_and_serves_once_it_exists()
    {
        var other = farm.Build(static host => host.Services.AddMultiDcCache(static o => o.Keyspace = "cache")).Get<IDistributedCache>();
        for (var round = 0; round < 2; round++)
        {
            var missing = await Assert.ThrowsAsync<MultiDcRejectedException>(() => other.GetAsync("a"));
            Assert.Contains("multidc keyspace create cache", missing.Message);
            Assert.IsType<Applied>(await farm.MultiDc.Client.CreateKeyspaceAsync("cache", 1));
            Assert.Null(await other.GetAsync("a"));
            await other.SetAsync("a", [1], Sliding);
            Assert.Equal([1], await other.GetAsync("a"));
            Assert.IsType<Applied>(await farm.MultiDc.Client.DropKeyspaceAsync("cache"));
        }
    }

    [Fact]
    public async Task HybridCache_shares_entries_and_hides_an_outage()
    {
        var (one, other) = (Hybrid(), Hybrid());
        await one.Get<HybridCache>().SetAsync("a", "first", tags: ["tag"]);
        Assert.Equal("first", await other.Get<HybridCache>().GetOrCreateAsync("a", static _ => ValueTask.FromResult("second")));

        // Its marks of tags live for 1,000 days.
        await one.Get<HybridCache>().RemoveByTagAsync("tag");
        Assert.Single(await farm.KeysAsync("shop/cache/__MSFT_HCT__"));

        other.Faults.IsUnavailable = true;
        Assert.Equal("third", await other.Get<HybridCache>().GetOrCreateAsync("b", static _ => ValueTask.FromResult("third")));

        FarmProcess Hybrid() => farm.Build(static host => host.Services.AddMultiDcCache().AddHybridCache());
    }

    [Fact]
    public async Task Synchronous_members_return_where_one_thing_runs_at_a_time()
    {
        process.Faults.NextWrites(WriteFault.Custom(static async send =>
        {
            await Task.Yield();
            return await send();
        }));
        var grain = new TaskFactory(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);
        await grain.StartNew(() => cache.Set("a", [1], new())).WaitAsync(Eventually.Patience);
        Assert.Equal([1], await cache.GetAsync("a"));
    }

    private sealed class Segment : ReadOnlySequenceSegment<byte>
    {
        public Segment(ReadOnlyMemory<byte> bytes) => Memory = bytes;

        public ReadOnlySequenceSegment<byte> Append(ReadOnlyMemory<byte> bytes) =>
            Next = new Segment(bytes) { RunningIndex = RunningIndex + Memory.Length };
    }

    private HeldWrites HoldWrites(int count)
    {
        var held = new HeldWrites();
        process.Faults.NextWrites([.. Enumerable.Repeat(WriteFault.Custom(held.HoldAsync), count)]);
        return held;
    }

    private sealed class HeldWrites
    {
        private readonly TaskCompletionSource gate = new();
        private readonly ConcurrentQueue<Task<WriteResult>> writes = new();

        public int Count => writes.Count;

        public Task<WriteResult> HoldAsync(Func<Task<WriteResult>> send)
        {
            var write = SendAsync();
            writes.Enqueue(write);
            return write;

            async Task<WriteResult> SendAsync()
            {
                await gate.Task;
                return await send();
            }
        }

        public async Task LetGoAsync()
        {
            await Eventually.HoldsAsync(() => Count > 0);
            gate.SetResult();
            await Task.WhenAll(writes);
        }
    }
}
