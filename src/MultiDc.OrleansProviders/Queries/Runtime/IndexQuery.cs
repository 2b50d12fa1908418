using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.Client;
using MultiDc.Client.Following;
using MultiDc.OrleansProviders.Queries.Core;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>A state that matches a query, and the entry at which it was found.</summary>
internal sealed record IndexMatch(ReadState Read, string Entry);

/// <summary>Finds the states in a range of an index. Entries are only candidates, so each is checked against its state.</summary>
/// <param name="index">The index.</param>
/// <param name="shards">Its keyspace.</param>
/// <param name="time">The clock.</param>
/// <param name="onMissing">Gets the key of a state that has neither its entry nor a mark. The query then fails.</param>
internal sealed class IndexQuery(IndexDefinition index, KeyspaceShards shards, TimeProvider time, Func<string, Task> onMissing)
{
    private const int MostStatesAtOnce = 128;
    private const int FirstStatesAtOnce = 32;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly MarkedStates marked = new(new(shards.Keyspace, index.States, index.Select) { AreAlike = index.AreAlike });
    private readonly EntryCheck check = new(index, shards);

    public async IAsyncEnumerable<IndexMatch> FindAsync(QueryRange range, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var states = new StateReader(shards.Keyspace, index.States, index.Select);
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
            List<ReadState> moved = [];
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
                else if (read.Value is { } other && index.Keys.Entry(other, read.Tag) != entry)
                {
                    moved.Add(read with { State = null });
                }
            }

            await RequireEntriesAsync(moved, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Waits and fails as a query does, but reads no entries.</summary>
    public async Task RequireReadyAsync(CancellationToken cancellationToken) =>
        await ListEntriesAsync(QueryRange.Empty, cancellationToken).CountAsync(cancellationToken).ConfigureAwait(false);

    // An entry with a former value is harmless only if the state also has the entry of its present value, or a mark.
    private async Task RequireEntriesAsync(List<ReadState> moved, CancellationToken cancellationToken)
    {
        string[] missing;
        try
        {
            missing = await check.FindMissingAsync(moved, cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcRejectedException refusal) when (refusal.Reason == RejectionReason.UnknownKeyspace)
        {
            // A split has replaced the shards. This throws again if the keyspace is gone.
            missing = await check.FindMissingAsync(moved, cancellationToken).ConfigureAwait(false);
        }

        if (missing is [var state, ..])
        {
            await onMissing(state).ConfigureAwait(false);
            throw new MultiDcRejectedException(
                RejectionReason.NotReady,
                $"The index '{index.Name}' lacks the entry that this silo computes for the state '{state}', and is being built again. "
                + "Retry later, and make sure that the indexed value depends only on the stored state.");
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
            var merge = new EntryMerge(index, shards, marked, last is null ? range : range.After(last));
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
                    $"The index '{index.Name}' is not ready: {step.NotReady}. Retry later, or call WaitForIndexAsync. "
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
                await merge.OpenAsync(cancellationToken).ConfigureAwait(false);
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
