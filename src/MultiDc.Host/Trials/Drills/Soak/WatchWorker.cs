using System.Globalization;
using MultiDc.Client;
using MultiDc.Trials.Drills.Bank;
using MultiDc.Trials.Drills.Checks;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>Increments a counter in each shard, and watches the counters of all processes.</summary>
internal sealed class WatchWorker(SoakClient soak)
{
    private const string Prefix = "watched/";

    // Watches that end must leave nothing behind.
    private const int BatchesUntilResumed = 200;

    private readonly CheckedCounter[] counters =
    [
        .. Enumerable.Range(0, 100).Select(number => $"{Prefix}{soak.Name}/{number}")
            .DistinctBy(static key => Pauses.ShardOf(key, BankOptions.Shards))
            .Select(key => new CheckedCounter(soak, key)),
    ];

    // Null until the watch has begun.
    private volatile WatchCheck? check;
    private long turn;

    public bool HasCaughtUp => check is { HasCaughtUp: true };

    /// <summary>How often the watch was told that its changes are forgotten. A long cut may cause that.</summary>
    public int Compacted { get; private set; }

    public async Task<bool> StepAsync()
    {
        var counter = counters[turn++ % counters.Length];
        if (check is not { } begun
            || await counter.CheckAsync(await soak.Client.AddAsync(soak.Keyspace, counter.Key, 1, null, DrillWorkload.Timeout))
                is not { } value)
        {
            return false;
        }

        begun.Expect(counter.Key, value);
        return true;
    }

    public async Task WatchAsync(CancellationToken stop)
    {
        for (var start = WatchStart.Now; !stop.IsCancellationRequested;)
        {
            try
            {
                var batches = soak.Client.WatchPrefixAsync(soak.Keyspace, Prefix, start, cancellationToken: stop);
                await foreach (var batch in batches.Take(BatchesUntilResumed))
                {
                    start = WatchStart.After(batch.Token);
                    var begun = check ??= new(soak.Time, SoakClient.Patience);
                    foreach (var change in batch.Events)
                    {
                        var value = long.Parse(change.ValueText() ?? "0", CultureInfo.InvariantCulture);
                        begun.See(batch.Shard.Number, batch.Revision.Value, change.KeyText(), value);
                    }
                }
            }
            catch (WatchCompactedException)
            {
                (start, check) = (WatchStart.Now, null);
                Compacted++;
            }
        }
    }
}
