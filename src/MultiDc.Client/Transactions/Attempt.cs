using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Transactions;

/// <summary>The requests of one run of a transaction's function. An outcome of null is a conflict: nothing has happened.</summary>
internal sealed class Attempt(IShardAccess shards, KeyspaceDescriptor keyspace, Deadline deadline, CancellationToken cancellationToken)
{
    private static readonly Rejected TooLate = new(RejectionReason.Unavailable, "the time limit of the transaction has passed");

    public string Keyspace => keyspace.Name;

    /// <summary>Reads keys in one round, with one request for each shard. The reads are in the order of the keys.</summary>
    public async Task<(KeyRead[] Reads, Rejected? Problem)> ReadAsync(ReadOnlyMemory<byte>[] keys)
    {
        var reads = new KeyRead[keys.Length];
        var groups = Enumerable.Range(0, keys.Length).GroupBy(at => keyspace.ShardOf(keys[at].Span));
        var problems = await Task.WhenAll(groups.Select(group => ReadShardAsync(group.Key, [.. group]))).ConfigureAwait(false);
        return problems.FirstOrDefault(static found => found is not null) is { } problem ? ([], problem) : (reads, null);

        async Task<Rejected?> ReadShardAsync(ShardId shard, int[] places)
        {
            for (var done = 0; done < places.Length;)
            {
                if (deadline.Remaining == TimeSpan.Zero)
                {
                    return TooLate;
                }

                ReadOnlyMemory<byte>[] left = [.. places.Skip(done).Select(at => keys[at])];
                foreach (var result in await shards.ReadAsync(keyspace, left, deadline.Remaining, cancellationToken).ConfigureAwait(false))
                {
                    if (result is ReadRejected rejected)
                    {
                        return new(rejected.Reason, rejected.Detail) { RetryAfter = rejected.RetryAfter };
                    }

                    var (at, served) = (places[done++], (ReadServed)result);
                    reads[at] = new(keys[at], shard, served.Entry, served.Revision);
                }
            }

            return null;
        }
    }

    /// <summary>Sends the writes in one batch, on the condition that all keys are as they were read.</summary>
    public async Task<WriteResult?> CommitAsync(KeyRead[] reads, WriteOperation[] writes)
    {
        // The conditions and the writes meet at one moment. So it does not matter what happened to a key in between.
        var batch = BatchOperation.Of(reads.Select(static read => read.Condition), writes);
        if (await shards.ConfirmAsync(keyspace, deadline.Remaining, cancellationToken).ConfigureAwait(false) is { } problem)
        {
            return problem;
        }

        cancellationToken.ThrowIfCancellationRequested();
        var result = deadline.Remaining == TimeSpan.Zero
            ? TooLate
            : await shards.WriteAsync(keyspace, batch, deadline.Remaining, cancellationToken).ConfigureAwait(false);
        return result is AppliedBatch applied ? (applied.Succeeded ? new Applied(applied.Revision) : null) : result;
    }

    /// <summary>Proves that all reads held together at one moment of the call. It writes nothing, so the right to read is enough.</summary>
    /// <remarks>
    /// Take a moment after the last read, and before the second round begins. All reads are linearizable, so each shard's revision at that
    /// moment lies between those of a key's two reads. It is enough that no key changed between these revisions:
    /// <list type="bullet">
    /// <item>A key that exists has the same ModifyRevision twice. Every write, also one after a deletion, gives it a greater one.</item>
    /// <item>
    /// A key that is absent twice may have existed in between. It has not if its shard's revision is the same, or if the shard's history
    /// has no change of it in between. A history that is forgotten, or does not reach the second read, proves nothing.
    /// </item>
    /// </list>
    /// Keys that expire need no more: a key ends by a log entry, which has a revision like any deletion, and no read looks at a clock.
    /// </remarks>
    public async Task<WriteResult?> ValidateAsync(KeyRead[] reads)
    {
        if (!KeyRead.AreOfOneMoment(reads))
        {
            var (again, problem) = await ReadAsync([.. reads.Select(static read => read.Key)]).ConfigureAwait(false);
            if (problem is not null)
            {
                return problem;
            }

            if (!reads.Zip(again).All(static pair => pair.First.Condition.HoldsOf(pair.Second.Entry)))
            {
                return null;
            }

            // If the second round has the same entries and is of one moment itself, it is the proof.
            var doubts = reads.Zip(again).Where(static pair => pair.First.Entry is null && pair.First.Revision != pair.Second.Revision);
            if (!KeyRead.AreOfOneMoment(again) && (await Task.WhenAll(doubts.Select(ProveAsync)).ConfigureAwait(false)).Contains(false))
            {
                return deadline.Remaining == TimeSpan.Zero ? TooLate : null;
            }
        }

        return (WriteResult?)await shards.ConfirmAsync(keyspace, deadline.Remaining, cancellationToken).ConfigureAwait(false)
            ?? new Applied(default(Revision));

        Task<bool> ProveAsync((KeyRead First, KeyRead Second) pair) =>
            shards.ProveUnwrittenAsync(keyspace, pair.First, pair.Second.Revision, deadline.Remaining, cancellationToken);
    }
}
