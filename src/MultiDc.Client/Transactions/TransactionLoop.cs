using System.Runtime.ExceptionServices;
using MultiDc.Grains;

namespace MultiDc.Client.Transactions;

/// <summary>Runs a transaction's function until an attempt ends without a conflict, or the time is up.</summary>
internal static class TransactionLoop
{
    private const int MaxDoublings = 4;
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(1);

    // The function always runs in the caller's context, because it may use the state of a grain.
    public static async Task<TransactionResult<T>> RunAsync<T>(
        IMultiDcClient client, string name, Func<MultiDcTransaction, Task<T>> function, TimeSpan? timeout, Guard? guard,
        CancellationToken cancellationToken, bool mayWrite = true, Func<double>? jitter = null)
    {
        var shards = (client as IHasShardAccess)?.Shards ?? new WrapperAccess(client);
        var deadline = new Deadline(shards.Time, timeout ?? shards.DefaultTimeout);
        var (keyspace, unknown) = await shards.FindAsync(name, deadline.Remaining, cancellationToken).ConfigureAwait(true);
        if (keyspace is null)
        {
            return new(name, unknown!, default, 0);
        }

        // A run that only reads would starve while its keys never rest. So the next run gets these keys from a batch.
        KeyRead[] restless = [];
        string? whyNoBatch = null;
        var conflicts = 0;
        var recent = RecentConflicts.Of(client, name);
        Attempt? corrected = null;
        for (var attempts = 1; ; attempts++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (keyspace.HasRegisters)
            {
                var lack = RegisterLimits.DescribeLack(name, "transactions or reads of several keys at one moment");
                return new(name, new Rejected(RejectionReason.InvalidArgument, lack), default, attempts - 1);
            }

            var startedAt = shards.Time.GetTimestamp();
            var attempt = corrected ?? new Attempt(shards, keyspace, deadline, cancellationToken)
            {
                Guard = guard,
                MayReadStale = mayWrite && attempts == 1,
            };
            if (restless.Length > 0)
            {
                whyNoBatch = await attempt.HoldAsync(restless).ConfigureAwait(true);
            }

            var (outcome, value, onlyRead) =
                await RunOnceAsync(attempt, client.ValueSerializer, function, cancellationToken).ConfigureAwait(true);
            if ((corrected = attempt.Corrected) is not null)
            {
                continue;
            }

            if (outcome is Rejected { Reason: RejectionReason.UnknownKeyspace }
                && await shards.FindSuccessorAsync(keyspace, deadline.Remaining, cancellationToken).ConfigureAwait(true) is { } successor)
            {
                (keyspace, restless) = (successor, []);
                continue;
            }

            // The conflicts have used up the time, wherever in the last attempt it ends.
            if (conflicts > 0 && outcome is Rejected { Reason: RejectionReason.Unavailable } last && deadline.Remaining == TimeSpan.Zero)
            {
                var busy = AfterConflicts(conflicts, whyNoBatch);
                outcome = last == Attempt.TooLate ? busy : last with { Detail = $"{last.Detail}. Before that, {busy.Detail}" };
            }

            // An outage or an overload says nothing about conflicts.
            if (outcome is null or Applied)
            {
                recent.Record(isConflict: outcome is null);
            }

            if (outcome is not null)
            {
                return new(name, outcome, outcome is Applied ? value : default, attempts);
            }

            conflicts++;
            restless = whyNoBatch is null && keyspace.HasTransactions ? onlyRead : [];

            // Rivals need about as long as this attempt did. And a batch that is sent in the last moment would end as Unknown.
            var took = shards.Time.GetElapsedTime(startedAt);
            var isImmediate = (restless.Length > 0 && attempts == 1) || recent.AllowsImmediateRetry(conflicts);
            var backoff = LongestPause(attempts, took) * (jitter?.Invoke() ?? Random.Shared.NextDouble());
            var pause = isImmediate ? TimeSpan.Zero : backoff;
            if (deadline.Remaining <= pause + (2 * took))
            {
                return new(name, AfterConflicts(conflicts, whyNoBatch) with { RetryAfter = backoff }, default, attempts);
            }

            await Task.Delay(pause, shards.Time, cancellationToken).ConfigureAwait(true);
        }
    }

    /// <summary>
    /// The pause grows at first, which thins out the rivals. Then it shrinks again, so that those who have waited longest try most often.
    /// If it only grew, the clients next to the leader would win almost always.
    /// </summary>
    public static TimeSpan LongestPause(int conflicts, TimeSpan attempt)
    {
        var doublings = Math.Max(0, MaxDoublings - Math.Abs(conflicts - MaxDoublings));
        return TimeSpan.FromTicks(Math.Min(MaxPause.Ticks, Math.Max(MinPause.Ticks, attempt.Ticks) << doublings));
    }

    private static Rejected AfterConflicts(int conflicts, string? whyNoBatch)
    {
        var detail = $"others changed its keys during {conflicts} of its attempts, and the timeout allows no more. "
            + (whyNoBatch is null
                ? "Read fewer keys, or add to counters without reading them"
                : $"A batch of gets can read busy keys, but it failed: {whyNoBatch}");
        return new(RejectionReason.Overloaded, detail) { RetryAfter = MinPause };
    }

    private static async Task<(WriteResult? Outcome, T? Value, KeyRead[] OnlyRead)> RunOnceAsync<T>(
        Attempt attempt, IValueSerializer serializer, Func<MultiDcTransaction, Task<T>> function, CancellationToken cancellationToken)
    {
        var transaction = new MultiDcTransaction(attempt, serializer);
        T? value = default;
        ExceptionDispatchInfo? thrown = null;
        try
        {
            value = await function(transaction).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            // Keys of different moments may have caused it.
            thrown = ExceptionDispatchInfo.Capture(exception);
        }

        var (reads, writes, failure) = transaction.End();
        cancellationToken.ThrowIfCancellationRequested();
        var isWriting = thrown is null && writes.Length > 0;
        var outcome = failure
            ?? await (isWriting ? attempt.CommitAsync(reads, writes) : attempt.ValidateAsync(reads)).ConfigureAwait(false);

        // Keys of different moments may have led the function past a limit or a right.
        if (outcome is Rejected { Reason: RejectionReason.InvalidArgument or RejectionReason.AccessDenied or RejectionReason.QuotaExceeded }
            && await attempt.ValidateAsync(reads).ConfigureAwait(false) is null)
        {
            return (null, default, reads);
        }

        if (outcome is Applied)
        {
            thrown?.Throw();
        }

        return (outcome, value, isWriting ? [] : reads);
    }
}
