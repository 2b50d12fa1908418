using System.Globalization;
using HdrHistogram;
using MultiDc.Client;
using MultiDc.Trials.Bench;

namespace MultiDc.Trials.Drills.Watching;

/// <summary>Starts healthy watchers.</summary>
internal sealed record StartCrowdOrder(int Watchers) : Order;

/// <summary>Starts so many writes per second.</summary>
internal sealed record FeedCrowdOrder(double Rate) : Order;

/// <summary>Discards the delays that were measured so far.</summary>
internal sealed record ResetDelaysOrder : Order;

/// <summary>Returns pairs of a delay, in tenths of a millisecond, and its count.</summary>
internal sealed record CollectDelaysOrder : Order<long[][]>;

/// <summary>Starts the watcher that hangs.</summary>
internal sealed record StickOrder : Order;

/// <summary>Ends the watcher that hangs.</summary>
internal sealed record LoosenOrder : Order;

/// <summary>
/// Watchers of one key each, and the writers of these keys. Or one watcher of all keys, which takes one batch and then hangs. Each value
/// contains the time when its write began. All processes of a machine share this clock, so watchers can compute the delay.
/// </summary>
internal sealed class CrowdPart(DrillSurroundings surroundings) : IDrillPart
{
    public const string Name = "crowd";

    private const string Keyspace = "default";
    private const int Keys = 20;
    private const int ValueBytes = 1_024;
    private const long GreatestTenths = 600_000;

    private readonly TimeProvider time = TimeProvider.System;
    private readonly CancellationTokenSource ending = new();
    private readonly TaskCompletionSource gone = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private LongConcurrentHistogram delays = new(1, GreatestTenths, 2);
    private CancellationTokenSource sticking = new();

    public async Task<Answer?> ObeyAsync(Order order, CancellationToken stop)
    {
        switch (order)
        {
            case StartCrowdOrder(var count):
                var begun = Enumerable.Range(0, count).Select(i =>
                {
                    var first = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                    _ = Task.Run(() => WatchAsync(KeyOf(i % Keys), first, ending.Token), CancellationToken.None);
                    return first.Task;
                }).ToArray();
                await Task.WhenAll(begun).WaitAsync(stop);
                return Answer.Done;
            case FeedCrowdOrder(var rate):
                _ = Task.Run(() => WriteAsync(rate, ending.Token), CancellationToken.None);
                return Answer.Done;
            case ResetDelaysOrder:
                Interlocked.Exchange(ref delays, new(1, GreatestTenths, 2));
                return Answer.Done;
            case CollectDelaysOrder collect:
                var measured = Interlocked.Exchange(ref delays, new(1, GreatestTenths, 2));
                return gone.Task.IsCompleted
                    ? throw new DrillFailedException("a watcher has ended")
                    : collect.Answer([.. measured.RecordedValues()
                        .Select(static value => new[] { value.ValueIteratedTo, value.CountAddedInThisIterationStep })]);
            case StickOrder:
                sticking = new();
                var stuck = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                _ = Task.Run(() => StickAsync(stuck, sticking.Token), CancellationToken.None);
                await stuck.Task.WaitAsync(stop);
                return Answer.Done;
            case LoosenOrder:
                await sticking.CancelAsync();
                return Answer.Done;
            default:
                return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await ending.CancelAsync();
        await sticking.CancelAsync();
        ending.Dispose();
        sticking.Dispose();
    }

    private string KeyOf(int key) => $"{surroundings.Prefix}/{key}";

    private async Task WatchAsync(string key, TaskCompletionSource first, CancellationToken stop)
    {
        try
        {
            await foreach (var batch in surroundings.Client.WatchAsync(Keyspace, WatchFilter.Key(System.Text.Encoding.UTF8.GetBytes(key)), WatchStart.Now, cancellationToken: stop))
            {
                first.TrySetResult();
                foreach (var change in batch.Events)
                {
                    var begunAt = long.Parse(change.ValueText()!.Split(' ', 2)[0], CultureInfo.InvariantCulture);
                    delays.RecordValue(Math.Clamp((long)(time.GetElapsedTime(begunAt).TotalMilliseconds * 10), 1, GreatestTenths));
                }
            }
        }
        catch (Exception exception)
        {
            stop.ThrowIfCancellationRequested();
            first.TrySetException(exception);
            gone.TrySetResult();
        }
    }

    private async Task WriteAsync(double rate, CancellationToken stop)
    {
        var loop = new OpenLoop(time, time.GetTimestamp(), rate);
        var padding = new string('x', ValueBytes);
        for (var i = 0; !stop.IsCancellationRequested; i++)
        {
            await loop.WaitUntilAsync(loop.Take(), CancellationToken.None);
            _ = surroundings.Client.PutAsync(Keyspace, KeyOf(i % Keys), $"{time.GetTimestamp()} {padding}", cancellationToken: CancellationToken.None);
        }
    }

    // Like a consumer that hangs, it never takes the next batch.
    private async Task StickAsync(TaskCompletionSource stuck, CancellationToken stop)
    {
        await using var batches = surroundings.Client.WatchPrefixAsync(Keyspace, surroundings.Prefix, WatchStart.Now, cancellationToken: stop).GetAsyncEnumerator(stop);
        while (await batches.MoveNextAsync() && batches.Current.IsProgress)
        {
        }

        stuck.TrySetResult();
        await Task.Delay(Timeout.Infinite, stop).ContinueWith(static _ => { }, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }
}
