using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.Client;
using MultiDc.Client.Following;
using MultiDc.OrleansProviders.Queries.Core;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>A state that matches a query, and the entry at which it was found.</summary>
internal sealed record IndexMatch(ReadState Read, string Entry);

/// <summary>Finds the states in a range of an index. Entries are only candidates, so each is checked against its state.</summary>
internal sealed class IndexQuery(IndexDefinition index, KeyspaceShards shards, TimeProvider time)
{
    public const int MostStatesAtOnce = 128;

    private const int FirstStatesAtOnce = 32;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly StateReader states = new(shards.Keyspace, index.States, index.Select);

    public async IAsyncEnumerable<IndexMatch> FindAsync(QueryRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using var entries = ListEntriesAsync(range, cancellationToken).GetAsyncEnumerator(cancellationToken);
        var hasMore = true;
        for (var wanted = FirstStatesAtOnce; hasMore; wanted = Math.Min(2 * wanted, MostStatesAtOnce))
        {
            List<string> candidates = [];
            List<string> tags = [];
            while (tags.Count < wanted && (hasMore = await entries.MoveNextAsync().ConfigureAwait(false)))
            {
                if (index.TagOf(entries.Current) is { } tag)
                {
                    candidates.Add(Encoding.UTF8.GetString(entries.Current));
                    tags.Add(tag);
                }
            }

            var at = 0;
            await foreach (var read in states.ReadAsync(tags, cancellationToken).ConfigureAwait(false))
            {
                var entry = candidates[at++];
                if (read.Failure is { } failure)
                {
                    throw failure;
                }

                if (read.Value is { } value && index.Keys.Entry(value, read.Tag) == entry && range.Matches(value))
                {
                    yield return new(read, entry);
                }
            }
        }
    }

    /// <summary>Waits without a time limit, also while MultiDc is unavailable or the keyspace does not exist yet.</summary>
    public async Task WaitUntilReadyAsync(CancellationToken cancellationToken)
    {
        var pauses = new Backoff(FirstPause, LongestPause);
        while (!await IsReadyAsync(cancellationToken).ConfigureAwait(false))
        {
            await Task.Delay(pauses.Next(), time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<bool> IsReadyAsync(CancellationToken cancellationToken)
    {
        var merge = new EntryMerge(index, shards, states, new(null, static _ => false, IsDescending: false));
        try
        {
            await merge.OpenAsync(readsStates: false, cancellationToken).ConfigureAwait(false);
            return merge.NotReady is null;
        }
        catch (MultiDcRejectedException refusal) when (refusal.IsTransient || refusal.Reason == RejectionReason.UnknownKeyspace)
        {
            return false;
        }
    }

    // After a split or a rebuild, a new attempt continues behind the last entry, like a query with a cursor.
    private async IAsyncEnumerable<byte[]> ListEntriesAsync(QueryRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        byte[]? last = null;
        var pauses = new Backoff(FirstPause, LongestPause);
        long? waitingSince = null;
        while (true)
        {
            var merge = new EntryMerge(index, shards, states, last is null ? range : range.After(last));
            var step = await TryAsync(merge, isFirst: true, cancellationToken).ConfigureAwait(false);
            while (step.Entry is not null)
            {
                yield return last = step.Entry;
                waitingSince = null;
                step = await TryAsync(merge, isFirst: false, cancellationToken).ConfigureAwait(false);
            }

            if (step.NotReady is null)
            {
                yield break;
            }

            waitingSince ??= time.GetTimestamp();
            if (time.GetElapsedTime(waitingSince.Value) >= shards.Keyspace.Client.DefaultTimeout)
            {
                throw new MultiDcRejectedException(
                    RejectionReason.NotReady,
                    $"The index '{index.Keys.Id}' is not ready: {step.NotReady}. Retry later, or call WaitForIndexAsync. "
                    + "Run 'multidc grains indexes' to see its progress.");
            }

            await Task.Delay(pauses.Next(), time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async ValueTask<Step> TryAsync(EntryMerge merge, bool isFirst, CancellationToken cancellationToken)
    {
        try
        {
            if (isFirst)
            {
                await merge.OpenAsync(readsStates: true, cancellationToken).ConfigureAwait(false);
            }

            var entry = await merge.TakeAsync(cancellationToken).ConfigureAwait(false);
            return new(entry, merge.NotReady);
        }
        catch (MultiDcRejectedException refusal) when (refusal.Reason == RejectionReason.UnknownKeyspace)
        {
            // This throws if the keyspace is gone.
            shards.Forget();
            await shards.DescribeAsync(cancellationToken).ConfigureAwait(false);
            return new(null, "its keyspace has new shards");
        }
    }

    /// <summary>The next entry, or why there is none yet. Both are null at the end.</summary>
    private readonly record struct Step(byte[]? Entry, string? NotReady);
}
