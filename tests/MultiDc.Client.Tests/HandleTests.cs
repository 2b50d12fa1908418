using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>The handle of a keyspace, over a client that implements only the required members.</summary>
public sealed class HandleTests : IDisposable
{
    private static readonly TimeSpan Month = TimeSpan.FromDays(30);
    private readonly MemoryWorld memory = new();
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;
    private readonly MultiDcKeyspace shop;

    public HandleTests()
    {
        var ring = RingSnapshot.Empty.WithKeyspace(new("shop", 4, [A, B, C]))
            .WithKeyspace(new("small", 1, [A, B, C]) { MaxValueBytes = 4 });
        memory.World.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        router = new(memory.World, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        var cache = new RingCache(memory.World, time, NullLogger<RingCache>.Instance);
        client = new MinimalClient(new MultiDcClient(memory.World, cache, router, new(), time, static () => 0.5));
        shop = client.Keyspace("shop").WithTime(time);
    }

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task What_is_put_comes_back_in_its_type()
    {
        var revision = await shop.PutAsync("text", "grüß", CancellationToken.None);
        await shop.PutAsync("bytes", new byte[] { 0xff, 0 });
        await shop.PutValueAsync("cart", new Cart("Ada", 2));
        await shop.PutAsync("count", "-12");
        Assert.Equal(("grüß", revision), (await shop.GetStringAsync("text"), (await shop.GetEntryAsync("text"))!.ModifyRevision));
        Assert.Equal([0xff, 0], await shop.GetBytesAsync("bytes"));
        Assert.Equal(new Cart("Ada", 2), await shop.GetValueAsync<Cart>("cart"));
        Assert.Equal((-12, -12), (await shop.GetNumberAsync("count"), await shop.GetValueAsync<int?>("count")));

        Assert.Null(await shop.GetStringAsync("absent"));
        Assert.Null(await shop.GetBytesAsync("absent"));
        Assert.Null(await shop.GetValueAsync<int?>("absent"));
        Assert.Equal(0, await shop.GetNumberAsync("absent"));
        await Assert.ThrowsAsync<ValueFormatException>(() => shop.GetNumberAsync("text"));
    }

    [Fact]
    public async Task A_time_in_a_put_is_the_expiry_and_takes_no_lease()
    {
        await shop.PutAsync("k", "v", new TimeToLive(Month), CancellationToken.None);
        Assert.Equal(KeyExpiry.OfLength(Month), Assert.IsType<PutOperation>(Assert.Single(memory.Written)).Lease);
    }

    [Fact]
    public async Task Each_write_takes_a_TimeToLive()
    {
        var life = new TimeToLive(Month);
        await shop.PutAsync("a", "v", life);
        await shop.PutAsync("b", new byte[1], life);
        await shop.PutValueAsync("c", 1, life);
        await shop.TryPutAsync("d", "v", null, life);
        await shop.TryPutAsync("e", new byte[1], null, life);
        await shop.TryPutValueAsync("f", 1, null, life);
        await shop.UpdateAsync<int>("g", static number => number + 1, life);
        await shop.UpdateStringAsync("h", static text => text + "v", life);
        Assert.Equal(8, memory.Written.Count(static operation => KeyExpiry.IsUsedBy(operation)));

        using var real = new InMemoryMultiDc(time);
        var counters = real.Client.Keyspace("default");
        Assert.Equal(2, await counters.AddAsync("n", 2, new TimeToLive(TimeSpan.FromMinutes(1))));
        time.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(0, await counters.GetNumberAsync("n"));
    }

    [Fact]
    public async Task Calls_that_name_no_type_for_the_time_keep_their_meaning()
    {
        await shop.PutAsync("k", "v", null);
        await shop.PutAsync("k", "v", default, default);
        await shop.PutAsync("k", "v", timeToLive: new(Month));
        Assert.Equal([default, default, KeyExpiry.OfLength(Month)], memory.Written.Cast<PutOperation>().Select(static put => put.Lease));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_conditional_put_needs_the_present_revision(bool expires)
    {
        TimeToLive? life = expires ? new(Month) : null;
        var first = await shop.TryPutAsync("k", "1", null, life);
        Assert.NotNull(first);
        Assert.Null(await shop.TryPutAsync("k", "2", null, life));
        Assert.NotNull(await shop.TryPutAsync("k", "1", first, life));
        Assert.Null(await shop.TryPutAsync("k", "3", first, life));
        Assert.Equal(("1", expires), (memory["k"], !(await shop.GetEntryAsync("k"))!.Lease.IsNone));
    }

    [Fact]
    public async Task Messages_name_the_cause_and_what_mends_it()
    {
        var typo = client.Keyspace("shpo");
        Func<Task>[] calls =
        [
            () => typo.PutAsync("k", "v"), () => typo.GetStringAsync("k"), () => typo.TryPutAsync("k", "v", null),
            () => typo.ScanAsync("k").ToListAsync().AsTask(), () => typo.WatchKeyAsync("k").FirstAsync().AsTask(),
            () => typo.DeleteRangeAsync(KeyInterval.All), () => typo.AddAsync("k", 1, new TimeToLive(Month)), () => typo.CountAsync(""),
        ];
        foreach (var call in calls)
        {
            await RejectedAsync(call, RejectionReason.UnknownKeyspace, "there is no keyspace 'shpo'", "multidc keyspace create shpo");
        }

        var dropped = new Rejected(RejectionReason.UnknownKeyspace, "keyspace 'old' was dropped").ToException("old", "k");
        Assert.Contains("multidc keyspace restore old", dropped.Message);
        await RejectedAsync(() => shop.PutAsync(new('k', 5000), "v"), RejectionReason.InvalidArgument, "5000 bytes", "Shorten the key");
        await RejectedAsync(() => shop.PutAsync("k", new byte[2_000_000]), RejectionReason.InvalidArgument, "at most 1048576", "Compress");
        await RejectedAsync(
            () => client.Keyspace("small").PutAsync("k", "12345"), RejectionReason.InvalidArgument, "at most 4",
            "multidc keyspace alter small --max-value BYTES");
        memory.Refuse = static _ => new Rejected(RejectionReason.AccessDenied, "only keys that begin with 'eu/'");
        await RejectedAsync(() => shop.DeleteAsync("k"), RejectionReason.AccessDenied, "'eu/'", "multidc access grant USER write shop");
        Assert.EndsWith("multidc certs client USER", new Rejected(RejectionReason.LoginRequired, "log in").ToException("shop").Message);

        static async Task RejectedAsync(Func<Task> call, RejectionReason reason, string cause, string remedy)
        {
            var exception = await Assert.ThrowsAsync<MultiDcRejectedException>(call);
            Assert.Equal((reason, false), (exception.Reason, exception.IsTransient));
            Assert.Contains(cause, exception.Message);
            Assert.Contains(remedy, exception.Message);
            Assert.InRange(exception.Message.Length, 0, 400);
        }
    }

    [Fact]
    public async Task An_update_begins_again_when_another_was_faster_and_keeps_the_time_to_live()
    {
        await shop.PutValueAsync("cart", new Cart("Ada", 1), new TimeToLive(Month));
        var lease = (await shop.GetEntryAsync("cart"))!.Lease;
        var seen = new List<int>();
        var (cart, _) = await time.DriveAsync(() => shop.WithReadLevel(ReadLevel.Local).UpdateAsync<Cart>("cart", cart =>
        {
            seen.Add(cart!.Items);
            Assert.True(seen.Count > 1 || shop.PutValueAsync("cart", new Cart("Ada", 10), new TimeToLive(Month)).IsCompletedSuccessfully);
            return cart with { Items = cart.Items + 1 };
        }));
        Assert.Equal([1, 10], seen);
        Assert.Equal((11, cart), (cart.Items, await shop.GetValueAsync<Cart>("cart")));
        Assert.Equal(lease, (await shop.GetEntryAsync("cart"))!.Lease);
    }

    [Fact]
    public async Task An_update_of_unknown_outcome_is_not_computed_again()
    {
        memory.Refuse = static _ => new Unknown("who knows");
        var runs = 0;
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(() => time.DriveAsync(() => shop.UpdateAsync<int>("n", n => n + ++runs)));
        Assert.Equal(1, runs);
    }

    [Fact]
    public async Task An_update_that_always_loses_ends()
    {
        memory.Refuse = static _ => new AppliedBatch(new(1), false, []);
        var lost = await Assert.ThrowsAsync<MultiDcRejectedException>(
            () => time.DriveAsync(() => shop.UpdateStringAsync("k", static text => text + "!")));
        Assert.Equal((RejectionReason.PreconditionFailed, MultiDcKeyspace.MaxUpdateAttempts), (lost.Reason, memory.Written.Count));
    }

    [Fact]
    public async Task A_batch_takes_values_bytes_and_counters_and_has_one_result_for_each()
    {
        memory.Refuse = static operation =>
            new AppliedBatch(new(1), true, [.. ((BatchOperation)operation).Then.Select(static (_, i) => new StepResult(Number: i))]);
        var result = await shop.WithGuard(new("g", 3)).BatchAsync(
            [Do.PutValue("{a}1", new Cart("Ada", 2), Month), Do.Add("{a}2", 5, Month), Do.PutBytes("{a}3", new byte[] { 0xff })]);
        Assert.Equal([0, 2, 3], result.Results.Select(static step => step.Number));
        var sent = Assert.IsType<BatchOperation>(Assert.Single(memory.Written));
        Assert.Equal(new Guard("g", 3), sent.Guard);
        Assert.Equal("""{"owner":"Ada","items":2}"""u8.ToArray(), Assert.IsType<PutOperation>(sent.Then[0]).Value);
        Assert.Equal(
            [KeyExpiry.OfLength(Month), KeyExpiry.OfLength(Month, onlyIfAbsent: true), default],
            sent.Then.OfType<PutOperation>().Select(static put => put.Lease));

        var conditional = new ExpiringPutOperation("k"u8.ToArray(), default, new(Month)) { If = When.Absent("k") };
        foreach (var wrong in (WriteOperation[])[conditional, Do.Add("k", 1, TimeSpan.FromDays(367)), Do.Put("k", "v", TimeSpan.Zero)])
        {
            await Assert.ThrowsAsync<MultiDcRejectedException>(() => shop.BatchAsync([wrong]));
        }

        Assert.Single(memory.Written);
    }

    private sealed record Cart(string Owner, int Items);
}
