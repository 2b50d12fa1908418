using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills.Splitting;

/// <summary>Orders the split, while it puts, watches these puts, and holds locks. Most orders answer with their problem.</summary>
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
    private readonly ConcurrentDictionary<string, ulong> versions = [];
    private DistributedLock[] held = [];
    private Task writing = Task.CompletedTask;
    private Task<string?> watch = Task.FromResult<string?>(null);
    private Task<SplitReport>? split;
    private long begunAt;
    private long endedAt;
    private volatile bool isResting;

    private long Now => TimeProvider.System.NanosecondsSince(surroundings.StartedAt);

    public async Task<string?> ObeyAsync(string[] order, CancellationToken stop)
    {
        switch (order)
        {
            case ["fill", var keys]:
                return await FillAsync(int.Parse(keys, CultureInfo.InvariantCulture), stop);
            case ["work", var count]:
                held = await Task.WhenAll(Enumerable.Range(0, SplitOptions.Children)
                    .Select(number => locks.AcquireAsync(keyspace, $"{number}", LockLife, cancellationToken: stop)));
                var writers = int.Parse(count, CultureInfo.InvariantCulture);
                await Task.WhenAny(watch = WatchAsync(stop), watching.Task);
                writing = Task.WhenAll(Enumerable.Range(0, writers).Select(WriteAsync));
                return "";
            case ["driver"]:
                return (await client.GetStatusAsync(stop)).FirstOrDefault(static one => one.Leader is not null
                    && one.Replica.StartsWith($"{ShardId.Ring}@", StringComparison.Ordinal))?.Leader?.Value ?? surroundings.Datacenter;
            case ["split"]:
                return await Task.WhenAny(split = SplitAsync(stop), copying.Task) == split ? $"{(await split).Failure}" : "";
            case ["wait"]:
                return await split! is { ShardCount: not SplitOptions.Children } ended ? $"the split has not happened {ended.Failure}" : "";
            case ["rest"]:
                isResting = true;
                await writing;
                return JsonSerializer.Serialize(await SumUpAsync(stop));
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

    private async Task<string> FillAsync(int keys, CancellationToken stop)
    {
        var problem = "";
        await Parallel.ForEachAsync(
            Enumerable.Range(0, keys).Chunk(50).TakeWhile(_ => problem.Length == 0),
            new ParallelOptions { MaxDegreeOfParallelism = 32, CancellationToken = stop },
            async (some, given) =>
            {
                var steps = some.Select(number => $"row/{{{some[0]}}}/{number}").Select(static key => Do.Put(key, ValueOf(key)));
                if (await client.WriteAsync(keyspace, BatchOperation.Of([], steps), Patience, given) is not Applied and var failure)
                {
                    problem = $"the keys were not written: {failure}";
                }
            });
        return problem;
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
                    var expected = versions.AddOrUpdate(change.KeyText(), 1, static (_, version) => version + 1);
                    if (change.Entry?.Version != expected)
                    {
                        return $"the watch has got version {change.Entry?.Version} of {change.KeyText()}, and not {expected}";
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
        var missing = await client.ScanAsync(keyspace, "put/", Patience, stop).ToListAsync(stop);
        for (var seconds = 0; missing.Count > 0 && !watch.IsCompleted && seconds < Patience.TotalSeconds; seconds++)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), stop);
            missing.RemoveAll(entry => versions.GetValueOrDefault(entry.KeyText()) >= entry.Version);
        }

        var first = (await split!).Keyspace!.FirstIndex;
        return new(
            begunAt, endedAt, RateOf((puts.First().Start + begunAt) / 2, begunAt), RateOf(begunAt, endedAt),
            Slowest(puts.Where(put => put.End > begunAt)),
            Slowest(puts.Where(put => put.Revision > first).DistinctBy(static put => put.Writer)),
            puts.Count(static put => put.Revision is null), held.Count(static one => one.Lost.IsCancellationRequested),
            await client.ScanAsync(keyspace, "row/", Patience, stop).CountAsync(static e => e.ValueText() == ValueOf(e.KeyText()), stop),
            versions.Values.Sum(static version => (long)version),
            watch.IsCompleted ? await watch : missing.Count > 0 ? $"the watch lacks the last changes of {missing.Count} keys" : null);

        double RateOf(long from, long to) =>
            puts.Count(put => put.Revision is not null && put.End > from && put.End <= to) * 1e9 / (to - from);
    }

    // The revision is null if it has failed.
    private readonly record struct Put(int Writer, long Start, long End, ulong? Revision);
}
