using System.Globalization;
using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.Trials.Drills.Watching;

/// <summary>The events that a watcher got, from its first batch.</summary>
/// <param name="Name">The name of the watcher.</param>
/// <param name="BegunAt">The revision of each shard after which it began.</param>
/// <param name="Events">
/// The events of each shard, in the order of their arrival, in the form of <see cref="StreamWatcher.Describe(ulong, string, string?)"/>.
/// </param>
/// <param name="Resumed">How often the watch ended and continued from its token.</param>
/// <param name="Problem">Why the watch ended too early. Null if it did not.</param>
internal sealed record ToldStream(string Name, ulong[] BegunAt, string[][] Events, int Resumed, string? Problem);

/// <summary>Watches a prefix and records the events.</summary>
internal sealed class StreamWatcher(string name, int batchesPerWatch)
{
    private readonly TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock access = new();
    private readonly HashSet<string> marks = [];
    private List<string>[] told = [];
    private WatchToken? first;
    private WatchToken? token;
    private TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int resumed;
    private string? problem;

    /// <summary>Completes when the watch has begun. It will return everything that is written after that.</summary>
    public Task Begun => begun.Task;

    /// <summary>Writes an event as one word. Events of a watch and of the log have the same form.</summary>
    public static string Describe(ulong revision, string key, string? value) => string.Create(CultureInfo.InvariantCulture, $"{revision} {key} {(value is null ? "gone" : $"={value}")}");

    public void Start(IMultiDcClient client, string keyspace, string prefix, CancellationToken stop) => _ = Task.Run(() => RunAsync(client, keyspace, prefix, stop), CancellationToken.None);

    /// <summary>Waits until all these keys were seen, the watch has ended, or the time is over.</summary>
    public async Task UntilSeenAsync(IReadOnlyList<string> keys, Task patience)
    {
        while (!patience.IsCompleted)
        {
            Task next;
            lock (access)
            {
                if (problem is not null || keys.All(marks.Contains))
                {
                    return;
                }

                next = changed.Task;
            }

            await Task.WhenAny(next, patience);
        }
    }

    public ToldStream Tell()
    {
        lock (access)
        {
            return new(name, [.. Enumerable.Range(0, told.Length).Select(shard => first!.RevisionOf(shard)!.Value.Value)], [.. told.Select(static events => events.ToArray())], resumed, problem);
        }
    }

    private async Task RunAsync(IMultiDcClient client, string keyspace, string prefix, CancellationToken stop)
    {
        try
        {
            for (; ; resumed++)
            {
                var left = batchesPerWatch;
                await foreach (var batch in client.WatchPrefixAsync(keyspace, prefix, token is null ? WatchStart.Now : WatchStart.After(WatchToken.Parse(token.ToString())), cancellationToken: stop))
                {
                    Take(batch);
                    if (--left == 0)
                    {
                        break;
                    }
                }
            }
        }
        catch (Exception exception)
        {
            lock (access)
            {
                problem = $"{exception.GetType().Name}: {exception.Message}";
                changed.TrySetResult();
            }

            begun.TrySetException(new DrillFailedException($"the watcher {name} did not begin: {exception.Message}"));
        }
    }

    private void Take(WatchBatch batch)
    {
        lock (access)
        {
            if (first is null)
            {
                first = batch.Token;
                told = [.. Enumerable.Range(0, batch.Token.ShardCount).Select(static _ => new List<string>())];
            }

            token = batch.Token;
            foreach (var change in batch.Events)
            {
                told[batch.Shard.Number].Add(Describe(batch.Revision.Value, change.KeyText(), change.ValueText()));
                if (change.KeyText().Contains(WatcherPair.EndMark, StringComparison.Ordinal))
                {
                    marks.Add(change.KeyText());
                }
            }

            changed.TrySetResult();
            changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        begun.TrySetResult();
    }
}
