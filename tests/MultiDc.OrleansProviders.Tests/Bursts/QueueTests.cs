using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Time.Testing;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Tests.Bursts;

/// <summary>A queue with one place, which a call holds until the test lets it go.</summary>
public sealed class QueueTests : ProviderTests
{
    private const int MaxWaiting = 20;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly BusyTime time = new();
    private readonly TaskCompletionSource<string> first = new();
    private readonly ConcurrentQueue<string> sent = new();
    private readonly IServiceProvider services;
    private readonly ProviderMetrics metrics;
    private readonly CallQueue queue;

    public QueueTests()
    {
        services = Silo(static silo => silo.AddMultiDcGrainStorageAsDefault());
        metrics = services.GetRequiredService<ProviderMetrics>();
        queue = new(places: 1, MaxWaiting, Patience, time, metrics);
        _ = queue.RunAsync(CallKind.Read, 1, () => first.Task, static _ => false, static text => text, default);
    }

    [Fact]
    public async Task Work_that_has_begun_goes_first_and_no_kind_starves()
    {
        await LetGoAsync([.. "TLRRRRRWWWWWWWWW".Select(static kind => $"{kind}").Select(kind =>
            CallAsync(kind, (CallKind)"WRLT".IndexOf(kind, StringComparison.Ordinal)))]);
        Assert.Equal("WWWWRWWWWRWRRLRT", string.Concat(sent));
    }

    [Theory]
    [InlineData(14, "abc")]
    [InlineData(16, "cba")]
    [InlineData(30, "cb")]
    public async Task The_newest_go_first_when_the_oldest_is_late_and_one_whose_caller_has_gone_is_dropped(int seconds, string order)
    {
        time.TimerDelay = Patience;
        var oldest = CallAsync("a");
        time.Advance(TimeSpan.FromSeconds(seconds));
        await LetGoAsync(oldest, CallAsync("b"), CallAsync("c"));
        Assert.Equal(order, string.Concat(sent));
    }

    [Fact]
    public async Task Past_its_limits_it_refuses_with_the_remedy_and_counts()
    {
        using var refused = new MeterReadings(metrics.RefusedCalls);
        using var waiting = new MeterReadings(metrics.WaitingCalls);
        var calls = Task.WhenAll(Enumerable.Range(0, MaxWaiting).Select(_ => CallAsync("a")));
        Assert.Contains("20 calls", await CallAsync("b"));
        Assert.Equal(Patience, queue.CallTimeout);
        Assert.Equal((1d, 20d), (refused.Sum, waiting.Sum));
        time.Advance(Patience);
        Assert.All(await calls, static text => Assert.Contains("ResponseTimeout", text));
        Assert.Equal((21d, 0d), (refused.Sum, waiting.Sum));
        await LetGoAsync(CallAsync("c"));
        Assert.Equal(["c"], sent);
    }

    [Fact]
    public async Task An_overloaded_call_is_repeated_until_its_time_is_over()
    {
        var hurried = new HurriedTime();
        var answer = await new CallQueue(1, 0, Patience, hurried, metrics)
            .RunAsync(CallKind.Write, 1, static () => Task.FromResult("busy"), static _ => true, static text => text, default);
        Assert.Equal("busy", answer);
        Assert.InRange(hurried.Delays.Sum(static delay => delay.TotalSeconds), 29, 30);
    }

    [Fact]
    public async Task A_grain_sees_nothing_of_a_short_overload()
    {
        Faults.NextWrites(WriteFault.Reject(RejectionReason.Overloaded));
        Faults.NextReads(RejectionReason.Overloaded);
        await services.Storage().SetAsync(Given.Ada, "tea");
        Assert.Equal("tea", await services.Storage().ItemAsync(Given.Ada));
    }

    [Fact]
    public async Task Equal_reads_that_wait_share_a_request_also_if_the_first_is_cancelled()
    {
        await Keyspace.PutAsync("a", "1");
        await Keyspace.PutAsync("b", "2");
        var queued = new QueuedClient(ReadLevelSpy.Over(Store.Client, out var requests), queue, CallKind.Read).Keyspace("default");
        using var gone = new CancellationTokenSource();
        var cancelled = Task.WhenAll(queued.GetStringAsync("a", gone.Token), queued.PutAsync("a", "never", gone.Token));
        var reads = Task.WhenAll("abab".Select(key => queued.GetStringAsync($"{key}")));
        var scans = Task.WhenAll("aba".Select(key => queued.ScanPagedAsync($"{key}").SingleAsync().AsTask()));
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);

        await LetGoAsync(reads, scans);
        Assert.Equal(("1212", 2), (string.Concat(await reads), requests.Count));
        var found = await scans;
        Assert.Equal("121", string.Concat(found.Select(static entry => entry.ValueText())));
        Assert.Same(found[0], found[2]);
    }

    [Fact]
    public async Task Blocked_refreshes_of_reminders_delay_no_other_call()
    {
        var client = new BlockedScans(Store.Client, first.Task);
        var silo = Silo(silo => silo.AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService()
            .Services.AddSingleton<IMultiDcClient>(client));
        var table = silo.GetRequiredService<IReminderTable>();
        var refreshes = Task.WhenAll(Enumerable.Range(0, 30).Select(range => table.ReadRows((uint)range, (uint)range + 1)));

        await UseAsync().WaitAsync(TimeSpan.FromMinutes(1));

        Assert.False(refreshes.IsCompleted);
        await LetGoAsync(refreshes);

        async Task UseAsync()
        {
            await silo.Storage().SetAsync(Given.Ada, "tea");
            Assert.Equal("tea", await silo.Storage().ItemAsync(Given.Ada));
            Assert.Empty((await table.ReadRows(Given.Ada)).Reminders);
        }
    }

    [Fact]
    public async Task A_read_never_joins_one_that_was_sent_before_it_began()
    {
        var reads = new MergedReads<string>(new(1, 1, Patience, time, metrics), 1, static _ => false, static text => text);
        var early = reads.ReadAsync("key", CallKind.Read, () => first.Task, default);
        var late = reads.ReadAsync("key", CallKind.Read, static () => Task.FromResult("new"), default);
        await LetGoAsync(early, late);
        Assert.Equal(("old", "new"), (await early, await late));
    }

    private Task LetGoAsync(params Task[] calls)
    {
        first.SetResult("old");
        return Task.WhenAll(calls).WaitAsync(TimeSpan.FromMinutes(2));
    }

    private Task<string> CallAsync(string name, CallKind kind = CallKind.Read)
    {
        return queue.RunAsync(kind, 1, SendAsync, static _ => false, static text => text, default);

        Task<string> SendAsync()
        {
            sent.Enqueue(name);
            return Task.FromResult(name);
        }
    }

    /// <summary>Scans of all shards wait for the gate. The scans of one grain's keys have a hash tag, and do not.</summary>
    private sealed class BlockedScans(IMultiDcClient inner, Task gate) : DelegatingMultiDcClient(inner)
    {
        public override async IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(
            string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout,
            [EnumeratorCancellation] CancellationToken cancellationToken)
        {
            await (keys.From.Span.Contains((byte)'{') ? Task.CompletedTask : gate);
            await foreach (var entry in Inner.ScanPagedAsync(keyspace, keys, backwards, timeout, cancellationToken))
            {
                yield return entry;
            }
        }

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new BlockedScans(inner, gate);
    }

    private sealed class BusyTime : FakeTimeProvider
    {
        public TimeSpan TimerDelay { get; set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime + TimerDelay, period);
    }
}
