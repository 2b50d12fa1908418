using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using MultiDc.Grains;

namespace MultiDc.Server.Serving;

/// <summary>Decides when a bundle gets its reply, and keeps late answers until their client collects them. Any thread may use it.</summary>
internal sealed class BundleReplies : IDisposable
{
    /// <summary>The greatest number of bundles whose rest waits for its client. The reply to a further one waits for all parts.</summary>
    public const int MaxKept = 1024;

    /// <summary>How long the first answer waits for the others. Callers that continue together send their next requests together.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(20);

    /// <summary>A client collects at once. After this time it is gone.</summary>
    public static readonly TimeSpan LongestKeep = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<Guid, (BundleAnswers Answers, ITimer Expiry)> kept = new();
    private readonly TimeProvider time;
    private readonly Meter meter;
    private int count;

    public BundleReplies(TimeProvider time, IMeterFactory? meters)
    {
        this.time = time;
        var options = new MeterOptions("MultiDc");
        meter = meters?.Create(options) ?? new Meter(options);
        meter.CreateObservableUpDownCounter(
            "multidc.replica.bundles.kept", () => Volatile.Read(ref count), "{bundle}",
            "Multi-shard calls whose late responses this silo keeps until the client fetches them.");
        Forwarded = meter.CreateCounter<long>(
            "multidc.replica.bundles.forwarded", "{call}", "Calls in which this silo forwarded parts of client calls.");
    }

    public Counter<long> Forwarded { get; }

    /// <summary>Waits for the first answer, and briefly for the others.</summary>
    public async Task<BundleReply> ReplyAsync(BundleAnswers answers)
    {
        await answers.Some.ConfigureAwait(false);
        await answers.All.WaitAsync(Grace, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Interlocked.Increment(ref count) > MaxKept)
        {
            Interlocked.Decrement(ref count);
            await answers.All.ConfigureAwait(false);
            return new(answers.Take().Answers, null);
        }

        var (taken, areLast) = answers.Take();
        if (areLast)
        {
            Interlocked.Decrement(ref count);
            return new(taken, null);
        }

        // It is random, so nobody else can collect the answers.
        var rest = Guid.NewGuid();
        var expiry = time.CreateTimer(_ => Remove(rest), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        kept[rest] = (answers, expiry);
        expiry.Change(LongestKeep, Timeout.InfiniteTimeSpan);
        return new(taken, rest);
    }

    /// <inheritdoc cref="IBundleGrain.CollectAsync"/>
    public Task<BundleReply> CollectAsync(Guid rest) => Remove(rest) is { } answers ? ReplyAsync(answers)
        : Task.FromException<BundleReply>(new KeyNotFoundException("this silo does not have the late answers of the bundle"));

    public void Dispose() => meter.Dispose();

    private BundleAnswers? Remove(Guid rest)
    {
        if (!kept.TryRemove(rest, out var one))
        {
            return null;
        }

        one.Expiry.Dispose();
        Interlocked.Decrement(ref count);
        return one.Answers;
    }
}
