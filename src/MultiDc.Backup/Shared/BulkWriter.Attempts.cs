using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.Backup.Shared;

/// <summary>The attempts at one batch.</summary>
internal sealed partial class BulkWriter
{
    /// <summary>How many attempts in a row may find no leader, or get no answer. Overload is waited for without a limit.</summary>
    public const int MaxAttempts = 5;

    // After so many, others keep writing the keys. The rows then go without a condition, and are not repeated if no answer comes.
    private const int MaxConflicts = 8;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NoticePeriod = TimeSpan.FromSeconds(30);

    // Only one batch is repeated at a time, so silos that refuse are not flooded.
    private readonly SemaphoreSlim repeating = new(1);
    private long? noticedAt;

    // After a split. Batches are still gathered by the first shards, which keeps the order of each key.
    private volatile Children? children;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Is told now and then why a batch has waited for longer than its time limit. Calls do not overlap.</summary>
    public Action<string>? OnDelay { get; init; }

    /// <summary>If set, it decides about rows whose keys have changed. Otherwise a row replaces whatever its key has.</summary>
    public IBulkConflicts? Conflicts { get; init; }

    private static bool IsFinal(WriteResult result) => result is Rejected rejected && !Outcomes.IsUnavailable(rejected.Reason);

    private async Task<bool> WriteAsync(Batch batch, BulkRow[] rows)
    {
        var into = children;
        if (into is not null && rows.GroupBy(row => into.Keyspace.ShardOf(row.Operation.Key.Span)).ToArray() is [_, _, ..] parts)
        {
            return !(await Task.WhenAll(parts.Select(part => WriteAsync(batch, [.. part]))).ConfigureAwait(false)).Contains(false);
        }

        var shard = into?.Shards[into.Keyspace.ShardOf(rows[0].Operation.Key.Span).Number] ?? batch.Shard;
        var result = await SettleAsync(batch, rows, shard, into?.Client ?? client).ConfigureAwait(false);
        if (result is Unknown or Rejected { Reason: RejectionReason.UnknownKeyspace } && await HasSplitAsync(into).ConfigureAwait(false))
        {
            // The parent applies nothing any more, so no earlier attempt can come late.
            return await WriteAsync(batch, rows).ConfigureAwait(false);
        }

        if (Conflicts is not null && result is Applied applied)
        {
            await Conflicts.ConfirmAsync(rows, IdOf(shard, into), applied.Revision, cancellationToken).ConfigureAwait(false);
        }

        if (Conflicts is not null && result is Rejected { Reason: RejectionReason.PreconditionFailed })
        {
            var retries = await Conflicts.SelectRetriesAsync(rows, IdOf(shard, into), cancellationToken).ConfigureAwait(false);
            if (!retries.SequenceEqual(rows))
            {
                return retries.Length == 0 || await WriteAsync(batch, retries).ConfigureAwait(false);
            }
        }

        if (rows.Length > 1 && IsFinal(result))
        {
            // The refusal does not say which row it means.
            foreach (var row in rows)
            {
                if (!await WriteAsync(batch, [row]).ConfigureAwait(false))
                {
                    return false;
                }
            }

            return true;
        }

        lock (gate)
        {
            if (result is Applied)
            {
                counts.Written += rows.Length;
                return true;
            }

            (result is Unknown ? ref counts.Unknown : ref counts.Rejected) += rows.Length;
            Stop(rows[0], result);
            return false;
        }
    }

    private ShardId IdOf(Shard shard, Children? into) => new((into?.Keyspace ?? keyspace!).Group, shard.Number);

    private void Stop(BulkRow row, WriteResult result)
    {
        lock (gate)
        {
            isStopped = true;
            if (Failure is not { } first || (IsFinal(result) && row.Line < first.Row.Line))
            {
                Failure = (row, result);
            }
        }
    }

    private async Task<WriteResult> SettleAsync(Batch batch, BulkRow[] rows, Shard shard, IMultiDcClient through)
    {
        var (conflicts, failures, startedAt, hasTurn) = (0, 0, Time.GetTimestamp(), false);
        var backoff = new Backoff(FirstPause, LongestPause);
        var seen = hasBatches ? RevisionOf(shard) : rows[0].Present;
        var request = Conflicts is null ? RequestFor(rows, seen, conflicts) : BulkRow.IfUnchanged(rows);
        var mayHaveHappened = false;
        try
        {
            while (true)
            {
                var result = await AttemptAsync(batch, request, shard, through).ConfigureAwait(false);
                var conflictAt = result switch
                {
                    AppliedBatch { Succeeded: false } failed => failed.Revision,
                    Rejected { Reason: RejectionReason.PreconditionFailed } failed => failed.Revision,
                    _ => null,
                };
                if (conflictAt is not null && Conflicts is not null)
                {
                    return new Rejected(RejectionReason.PreconditionFailed, "a key has changed");
                }

                if (conflictAt is { } revision)
                {
                    // Nobody knows whether an earlier attempt or somebody else has written the key, so the rows are written again.
                    // A register that has the expected revision and fails the condition is deleted.
                    seen = revision == seen ? default : revision;
                    request = RequestFor(rows, seen, ++conflicts);
                    continue;
                }

                if (result is Applied)
                {
                    return result;
                }

                mayHaveHappened |= result is Unknown;
                failures = result is Rejected { Reason: RejectionReason.Overloaded } ? 0 : failures + 1;
                var outcome = result is Rejected no && mayHaveHappened
                    ? new Unknown($"an earlier attempt may have happened; the last one: {no.Detail}")
                    : result;
                if (IsFinal(result) || failures == MaxAttempts || (result is Unknown && conflicts >= MaxConflicts))
                {
                    // Before the next batch takes its turn. It would wait for a whole time limit in vain.
                    if (!IsFinal(result))
                    {
                        Stop(rows[0], outcome);
                    }

                    return outcome;
                }

                var asked = (result as Rejected)?.RetryAfter ?? TimeSpan.Zero;
                await Task.Delay(backoff.Next() + asked, Time, cancellationToken).ConfigureAwait(false);
                await (hasTurn ? Task.CompletedTask : repeating.WaitAsync(cancellationToken)).ConfigureAwait(false);
                hasTurn = true;
                if (isStopped)
                {
                    return outcome;
                }

                NoticeDelay(startedAt, result);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return new Unknown("interrupted");
        }
        finally
        {
            if (hasTurn)
            {
                repeating.Release();
            }
        }
    }

    private WriteOperation RequestFor(BulkRow[] rows, Revision seen, int conflicts)
    {
        if (conflicts >= MaxConflicts)
        {
            return BulkRow.RequestOf(rows, []);
        }

        if (keyspace is { HasRegisters: true })
        {
            return BulkRow.RequestOf(rows, [Compare.ModifyRevision(rows[0].Operation.Key, CompareRelation.Equal, seen)]);
        }

        return BulkRow.Fenced(rows, seen, conflicts);
    }

    private async Task<WriteResult> AttemptAsync(Batch batch, WriteOperation request, Shard shard, IMultiDcClient through)
    {
        var sentAt = Time.GetTimestamp();
        var result = await through.WriteAsync(name, request, timeout, cancellationToken).ConfigureAwait(false);
        var took = Time.GetElapsedTime(sentAt);
        lock (gate)
        {
            if (result is Applied applied)
            {
                shard.Revision = Math.Max(shard.Revision, applied.Revision.Value);
                shard.Quickest = took < shard.Quickest ? took : shard.Quickest;
                if (!BulkWindow.IsLate(took, shard.Quickest))
                {
                    window.Grow(shard.Quickest);
                    return result;
                }

                // A batch that was alone has waited behind no other: the leader or its majority is farther away now.
                shard.Quickest = window.Size == 1 ? took / 2 : shard.Quickest;
            }
            else if (IsFinal(result))
            {
                return result;
            }

            window.Shrink(batch.Number, lastBatch - waiting.Count);
            return result;
        }
    }

    private async Task<bool> HasSplitAsync(Children? used)
    {
        var all = IsStopped || children != used ? null : await client.ListKeyspacesAsync(CancellationToken.None).ConfigureAwait(false);
        lock (gate)
        {
            if (all?.FirstOrDefault(one => one.Origin == keyspace?.Origin) is { } now
                && now.Incarnation > (children?.Keyspace ?? keyspace!).Incarnation)
            {
                children = new(now, client.WritingOnlyTo(now), [.. Enumerable.Range(0, now.ShardCount).Select(static at => new Shard(at))]);
            }

            return !IsStopped && children != used;
        }
    }

    private Revision RevisionOf(Shard shard)
    {
        lock (gate)
        {
            return new(shard.Revision);
        }
    }

    private void NoticeDelay(long startedAt, WriteResult result)
    {
        if (Time.GetElapsedTime(startedAt) >= timeout && (noticedAt is not { } last || Time.GetElapsedTime(last) >= NoticePeriod))
        {
            noticedAt = Time.GetTimestamp();
            OnDelay?.Invoke($"{name}: a batch is being repeated: {Outcomes.Describe(result)}");
        }
    }

    private sealed record Children(Ring.KeyspaceDescriptor Keyspace, IMultiDcClient Client, Shard[] Shards);
}
