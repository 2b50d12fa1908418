using System.Runtime.CompilerServices;
using System.Threading.Channels;
using MultiDc.Grains;

namespace MultiDc.Client.Watching;

/// <summary>
/// Merges the watches of several shards into one stream. The revisions of a shard come in order, those of different shards as they arrive.
/// At most one page of each shard waits. The next one is requested when the consumer has taken it, so a slow consumer costs the silos
/// nothing.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="watches">The watches, by shard number.</param>
/// <param name="start">Where they begin. Null: now.</param>
/// <param name="tokenOf">Creates the token of a watch that has begun at these revisions, one for each shard.</param>
/// <param name="time">The clock.</param>
internal sealed class MergedWatch(
    string keyspace, IReadOnlyDictionary<int, ShardWatch> watches, WatchToken? start, Func<IReadOnlyDictionary<int, Revision>, WatchToken> tokenOf, TimeProvider time)
{
    // Limits the progress marks, because many shards would create many of them.
    private static readonly TimeSpan ProgressPeriod = TimeSpan.FromSeconds(1);

    public async IAsyncEnumerable<WatchBatch> RunAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var pages = Channel.CreateUnbounded<Page>(new() { SingleReader = true });
        Task[] running = [];
        try
        {
            var token = start;
            if (token is null)
            {
                // Return nothing until every shard has begun. Otherwise the token would not cover all shards.
                await Task.WhenAll(watches.Values.Select(watch => watch.NextAsync(stopping.Token))).ConfigureAwait(false);
                token = tokenOf(watches.ToDictionary(static pair => pair.Key, static pair => pair.Value.After!.Value));
                var (first, watch) = watches.First();
                yield return new(new(keyspace, first), watch.After!.Value, [], token);
            }

            running = [.. watches.Select(pair => RunAsync(pair.Key, pair.Value, pages.Writer, stopping.Token))];
            var toldAt = time.GetTimestamp();
            var (hasNews, drained) = (false, 0);
            await foreach (var page in pages.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false))
            {
                // A shard that was split is not asked again.
                if (page.Reply.IsDrained)
                {
                    if (++drained == watches.Count)
                    {
                        yield break;
                    }

                    continue;
                }

                page.Taken.TrySetResult();
                foreach (var revision in page.Reply.Revisions)
                {
                    // The snapshot that this watch follows may contain a later part of a transaction.
                    var isKnown = revision.Revision.Value > token.RevisionOf(page.Shard)?.Value
                        && token.Contains(page.Shard, revision.Revision);
                    token = token.With(page.Shard, revision.Revision);
                    if (isKnown)
                    {
                        continue;
                    }

                    yield return new(new(keyspace, page.Shard), revision.Revision, revision.Events, token)
                    {
                        Transaction = revision.Transaction,
                    };
                    (toldAt, hasNews) = (time.GetTimestamp(), false);
                }

                if (page.Reply.UpTo != token.RevisionOf(page.Shard))
                {
                    (token, hasNews) = (token.With(page.Shard, page.Reply.UpTo), true);
                }

                // A shard may report progress only once. If that was too early for a mark of progress, the mark follows later.
                if (hasNews && page.Reply.Revisions.Count == 0 && time.GetElapsedTime(toldAt) >= ProgressPeriod)
                {
                    yield return new(new(keyspace, page.Shard), page.Reply.UpTo, [], token);
                    (toldAt, hasNews) = (time.GetTimestamp(), false);
                }
            }
        }
        finally
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(running).ConfigureAwait(false);
        }
    }

    // Never throws: an error ends the stream after the pages that came before it.
    private static async Task RunAsync(int shard, ShardWatch watch, ChannelWriter<Page> pages, CancellationToken cancellationToken)
    {
        try
        {
            while (true)
            {
                var page = new Page(shard, await watch.NextAsync(cancellationToken).ConfigureAwait(false));
                pages.TryWrite(page);
                await page.Taken.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception exception)
        {
            pages.TryComplete(exception);
        }
    }

    private sealed record Page(int Shard, WatchReply Reply)
    {
        public TaskCompletionSource Taken { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
