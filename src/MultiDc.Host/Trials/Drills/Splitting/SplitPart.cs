using System.Collections.Concurrent;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Trials.Drills.Checks;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills.Splitting;

/// <summary>Writes the keys that the split must copy.</summary>
internal sealed record FillOrder(int Keys) : Order;

/// <summary>Acquires the locks, and starts the watch and the writers.</summary>
internal sealed record StartSplitLoadOrder(int Writers) : Order;

/// <summary>Returns the datacenter that will coordinate the split.</summary>
internal sealed record FindDriverOrder : Order<string>;

/// <summary>Starts the split, and waits until it copies keys.</summary>
internal sealed record StartSplitOrder : Order;

/// <summary>Waits until the split has finished.</summary>
internal sealed record AwaitSplitOrder : Order;

/// <summary>Stops the writers, and checks the keys, the locks and the watch.</summary>
internal sealed record FinishSplitLoadOrder : Order<SplitSeen>;

/// <summary>Orders the split, while it puts, watches these puts, and holds locks.</summary>
internal sealed class SplitPart(DrillSurroundings surroundings) : IDrillPart, IProgress<SplitReport>
{
    public const string Name = "split";

    public static readonly TimeSpan LockLife = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly IMultiDcClient client = surroundings.Client;
    private readonly string keyspace = surroundings.Prefix;
    private readonly MultiDcLocks locks = new(surroundings.Client, TimeProvider.System, Random.Shared.NextDouble);
    private readonly ConcurrentQueue<Put> puts = [];
    private readonly TaskCompletionSource copying = new();
    private readonly TaskCompletionSource watching = new();
    private readonly WatchCheck versions = new(TimeProvider.System, Patience, startsAtOne: true);
    private DistributedLock[] held = [];
    private Task writing = Task.CompletedTask;
    private Task<string?> watch = Task.FromResult<string?>(null);
    private Task<SplitReport>? split;
    private long begunAt;
    private long endedAt;
    private volatile bool isResting;

    private long Now => TimeProvider.System.NanosecondsSince(surroundings.StartedAt);

    public async Task<Answer?> ObeyAsync(Order order, CancellationToken stop)
    {
        switch (order)
        {
            case FillOrder fill:
                return await FillAsync(fill.Keys, stop);
            case StartSplitLoadOrder(var writers):
                held = await Task.WhenAll(Enumerable.Range(0, SplitOptions.Children)
                    .Select(number => locks.AcquireAsync(keyspace, $"{number}", LockLife, cancellationToken: stop)));
                await Task.WhenAny(watch = WatchAsync(stop), watching.Task);
                writing = Task.WhenAll(Enumerable.Range(0, writers).Select(WriteAsync));
                return Answer.Done;
            case FindDriverOrder find:
                return find.Answer((await client.GetStatusAsync(stop)).FirstOrDefault(static one => one.Leader is not null
                    && one.Replica.StartsWith($"{ShardId.Ring}@", StringComparison.Ordinal))?.Leader?.Value ?? surroundings.Datacenter);
            case StartSplitOrder:
                split = SplitAsync(stop);
                return await Task.WhenAny(split, copying.Task) == split && (await split).Failure is { } failure
                    ? Answer.Failed($"{failure}")
                    : Answer.Done;
            case AwaitSplitOrder:
                return await split! is { ShardCount: not SplitOptions.Children } ended
                    ? Answer.Failed($"the split has not happened {ended.Failure}")
                    : Answer.Done;
            case FinishSplitLoadOrder finish:
                isResting = true;
                await writing;
                return finish.Answer(await SumUpAsync(stop));
            default:
                return null;
        }
    }

    public void Report(SplitReport value) => _ = value is { CopiedBytes: > 0, Obstacle: null } && copying.TrySetResult();

    public ValueTask DisposeAsync()
    {
        isResting = true;
        locks.Dispose();
        return ValueTask.CompletedTask;
    }

    private static string ValueOf(string key) => key.PadRight(256, '.');

    private static TimeSpan Slowest(IEnumerable<Put> some) =>
        TimeSpan.FromTicks(some.Select(static put => put.End - put.Start).DefaultIfEmpty().Max() / TimeSpan.NanosecondsPerTick);

    private async Task<Answer> FillAsync(int keys, CancellationToken stop)
    {
        var answer = Answer.Done;
        await Parallel.ForEachAsync(
            Enumerable.Range(0, keys).Chunk(50).TakeWhile(_ => answer == Answer.Done),
            new ParallelOptions { MaxDegreeOfParallelism = 32, CancellationToken = stop },
            async (some, given) =>
            {
                var steps = some.Select(number => $"row/{{{some[0]}}}/{number}").Select(static key => Do.Put(key, ValueOf(key)));
                if (await client.WriteAsync(keyspace, BatchOperation.Of([], steps), Patience, given) is not Applied and var failure)
                {
                    answer = Answer.Failed($"the keys were not written: {failure}");
                }
            });
        return answer;
    }

    private async Task<SplitReport> SplitAsync(CancellationToken stop)
    {
        begunAt = Now;
        var report = await client.SplitKeyspaceAsync(keyspace, new() { ShardCount = SplitOptions.Children }, stop);
        report = report.Failure is Rejected ? report : await client.WaitForSplitAsync(keyspace, this, stop);
        endedAt = Now;
        return report;
    }

    private async Task WriteAsync(int writer)
    {
        for (var round = 0; !isResting; round++)
        {
            var (key, start) = ($"put/{writer}/{round % 100}", Now);
            var result = await client.PutAsync(keyspace, key, ValueOf(key));
            puts.Enqueue(new(writer, start, Now, (result as Applied)?.Revision.Value));
            await (result is Applied ? Task.CompletedTask : Task.Delay(100));
        }
    }

    // A key's version counts its changes. So it shows a gap, and a repetition.
    private async Task<string?> WatchAsync(CancellationToken stop)
    {
        try
        {
            await foreach (var batch in client.WatchPrefixAsync(keyspace, "put/", cancellationToken: stop))
            {
                watching.TrySetResult();
                foreach (var change in batch.Events)
                {
                    if (!versions.TrySee(change.KeyText(), (long)(change.Entry?.Version ?? 0), out var last))
                    {
                        return $"the watch has got version {change.Entry?.Version} of {change.KeyText()}, and not {last + 1}";
                    }
                }
            }

            return "the watch has ended";
        }
        catch (Exception exception) when (exception is MultiDcUnavailableException or WatchCompactedException)
        {
            return $"the watch has ended: {exception.Message}";
        }
    }

    private async Task<SplitSeen> SumUpAsync(CancellationToken stop)
    {
        await foreach (var entry in client.ScanAsync(keyspace, "put/", Patience, stop))
        {
            versions.Expect(entry.KeyText(), (long)entry.Version);
        }

        // Waits at least once, so that a repetition of the last changes is noticed too.
        var seconds = 0;
        do
        {
            await Task.Delay(TimeSpan.FromSeconds(1), stop);
        }
        while (!versions.HasCaughtUp && !watch.IsCompleted && ++seconds < Patience.TotalSeconds);

        var lag = versions.KeysBehind is > 0 and var keys ? $"the watch lacks the last changes of {keys} keys" : null;
        var first = (await split!).Keyspace!.FirstIndex;
        return new(
            begunAt, endedAt, RateOf((puts.First().Start + begunAt) / 2, begunAt), RateOf(begunAt, endedAt),
            Slowest(puts.Where(put => put.End > begunAt)),
            Slowest(puts.Where(put => put.Revision > first).DistinctBy(static put => put.Writer)),
            puts.Count(static put => put.Revision is null), LockCheck.CountLost(held),
            await client.ScanAsync(keyspace, "row/", Patience, stop).CountAsync(static e => e.ValueText() == ValueOf(e.KeyText()), stop),
            versions.Changes, watch.IsCompleted ? await watch : lag);

        double RateOf(long from, long to) =>
            puts.Count(put => put.Revision is not null && put.End > from && put.End <= to) * 1e9 / (to - from);
    }

    // The revision is null if it has failed.
    private readonly record struct Put(int Writer, long Start, long End, ulong? Revision);
}
