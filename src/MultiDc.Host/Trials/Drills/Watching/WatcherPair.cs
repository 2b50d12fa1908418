using MultiDc.Client;

namespace MultiDc.Trials.Drills.Watching;

/// <summary>Writes a last key to each shard. A watcher that has seen these keys has seen everything.</summary>
internal sealed record MarkEndOrder(int Shards) : Order;

/// <summary>Two recorded watches of a prefix. One runs to the end, and the other keeps stopping and resuming from its token.</summary>
internal sealed class WatcherPair(DrillSurroundings surroundings, string prefix, int batchesUntilResumed) : IAsyncDisposable
{
    public const string EndMark = "/end-";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly CancellationTokenSource ending = new();
    private readonly StreamWatcher[] watchers =
        [new($"in {surroundings.Datacenter}", int.MaxValue), new($"in {surroundings.Datacenter} that resumes", batchesUntilResumed)];

    public Task StartAsync(CancellationToken stop)
    {
        foreach (var watcher in watchers)
        {
            watcher.Start(surroundings.Client, DrillWorkload.Keyspace, prefix, ending.Token);
        }

        return Task.WhenAll(watchers.Select(static watcher => watcher.Begun)).WaitAsync(stop);
    }

    public async Task MarkEndAsync(int shards, CancellationToken stop)
    {
        foreach (var key in EndsOf(shards))
        {
            while (await surroundings.Client.PutAsync(DrillWorkload.Keyspace, key, "end", DrillWorkload.Timeout, stop) is not Applied)
            {
            }
        }
    }

    /// <summary>Waits up to a minute for the end marks, and returns the events.</summary>
    public async Task<ToldStream[]> CollectAsync(int shards, TimeProvider time, CancellationToken stop)
    {
        var patience = Task.Delay(Patience, time, stop);
        await Task.WhenAll(watchers.Select(watcher => watcher.UntilSeenAsync(EndsOf(shards), patience)));
        return [.. watchers.Select(static watcher => watcher.Tell())];
    }

    public async ValueTask DisposeAsync()
    {
        await ending.CancelAsync();
        ending.Dispose();
    }

    private string[] EndsOf(int shards) => [.. Enumerable.Range(0, shards).Select(shard =>
        Enumerable.Range(0, int.MaxValue).Select(i => $"{prefix}{EndMark}{i}").First(key => Pauses.ShardOf(key, shards) == shard))];
}
