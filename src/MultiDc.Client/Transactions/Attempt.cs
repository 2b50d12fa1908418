using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Transactions;

/// <summary>The requests of one run of a transaction's function. An outcome of null is a conflict: nothing has happened.</summary>
internal sealed class Attempt(IShardAccess shards, KeyspaceDescriptor keyspace, Deadline deadline, CancellationToken cancellationToken)
{
    public static readonly Rejected TooLate = new(RejectionReason.Unavailable, "the transaction has timed out");

    // Reads of one moment: those of a batch, or those that have refuted the last run.
    private KeyRead[] held = [];

    public string Keyspace => keyspace.Name;

    /// <summary>The guard of the writes.</summary>
    public Guard? Guard { get; init; }

    /// <summary>True if the function's reads need no confirmation, which saves a round trip. The end of the run checks them.</summary>
    public bool MayReadStale { get; init; }

    /// <summary>
    /// Set if unconfirmed reads were outdated, and the second round was of one moment. That is no conflict: this next run begins with them.
    /// </summary>
    public Attempt? Corrected { get; private set; }

    /// <summary>
    /// Reads keys ahead with one batch of gets, which holds them for a moment. So no change can spoil it. If it fails, the keys are read as
    /// usual. Returns the reason if it would fail again: the caller may not write, or the keys are past a limit of batches.
    /// </summary>
    public async Task<string?> HoldAsync(KeyRead[] earlier)
    {
        var batch = BatchOperation.Of(null, earlier.Select(static read => new GetOperation(read.Key)));
        var result = await shards.WriteAsync(keyspace, batch, deadline.Remaining, cancellationToken).ConfigureAwait(false);

        // Each shard has revisions of its own. A wrapper that makes its own results does not pass those of the others on.
        if (result is AppliedBatch { Succeeded: true } applied && (applied.OtherShards ?? []) is var others
            && others.Count == earlier.DistinctBy(static read => read.Shard).Count() - 1)
        {
            held = [.. earlier.Zip(applied.Results, (read, got) =>
                new KeyRead(read.Key, read.Shard, got.Entry, others.GetValueOrDefault(read.Shard.Number, applied.Revision)))];
            return null;
        }

        return result switch
        {
            Applied => "a wrapper of the client has changed its result",
            Rejected { Reason: RejectionReason.AccessDenied or RejectionReason.InvalidArgument or RejectionReason.OutOfRange } no =>
                no.Detail,
            _ => null,
        };
    }

    /// <summary>Reads keys, unless <see cref="HoldAsync"/> has them all. The reads are in the order of the keys.</summary>
    public Task<(KeyRead[] Reads, Rejected? Problem)> ReadAsync(ReadOnlyMemory<byte>[] keys)
    {
        KeyRead[] known = held is [] ? [] : [.. keys.SelectMany(key => held.Where(read => read.Key.Span.SequenceEqual(key.Span)))];
        return known.Length == keys.Length ? Task.FromResult<(KeyRead[], Rejected?)>((known, null)) : ReadAnewAsync(keys, MayReadStale);
    }

    /// <summary>Sends the writes in one batch, on the condition that all keys are as they were read.</summary>
    public async Task<WriteResult?> CommitAsync(KeyRead[] reads, WriteOperation[] writes)
    {
        // The conditions and the writes meet at one moment. So it does not matter what happened to a key in between.
        var batch = BatchOperation.Of(Array.ConvertAll(reads, static read => read.Condition), writes);
        if (Guard is not null)
        {
            // Without a lock's tag, the shard of the first written key decides.
            batch = batch with { Guard = Guard, Key = writes[0].Key };
        }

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
    /// Take a moment after the last read, and before the second round begins. That round is linearizable, so each shard's revision at that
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
        if (!KeyRead.AreOfOneMoment(reads) && !reads.All(read => held.Contains(read, ReferenceEqualityComparer.Instance)))
        {
            var (again, problem) = await ReadAnewAsync([.. reads.Select(static read => read.Key)]).ConfigureAwait(false);
            if (problem is not null)
            {
                return problem;
            }

            if (!reads.Zip(again).All(static pair => pair.First.Condition.HoldsOf(pair.Second.Entry)))
            {
                Corrected = Array.Exists(reads, static read => read.MayBeStale) && KeyRead.AreOfOneMoment(again)
                    ? new(shards, keyspace, deadline, cancellationToken) { Guard = Guard, held = again }
                    : null;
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

    // One round, with one request for each shard.
    private async Task<(KeyRead[] Reads, Rejected? Problem)> ReadAnewAsync(ReadOnlyMemory<byte>[] keys, bool mayBeStale = false)
    {
        var (reads, shardOf) = (new KeyRead[keys.Length], Array.ConvertAll(keys, key => keyspace.ShardOf(key.Span).Number));
        var readings = new List<Task<Rejected?>>();
        for (var first = 0; first < keys.Length; first++)
        {
            if (Array.IndexOf(shardOf, shardOf[first]) == first)
            {
                var places = new List<int>();
                for (var at = first; at >= 0; at = Array.IndexOf(shardOf, shardOf[first], at + 1))
                {
                    places.Add(at);
                }

                readings.Add(ReadShardAsync(keyspace.ShardAt(shardOf[first]), places));
            }
        }

        var problems = await Task.WhenAll(readings).ConfigureAwait(false);
        return Array.Find(problems, static found => found is not null) is { } problem ? ([], problem) : (reads, null);

        async Task<Rejected?> ReadShardAsync(ShardId shard, List<int> places)
        {
            for (var done = 0; done < places.Count;)
            {
                if (deadline.Remaining == TimeSpan.Zero)
                {
                    return TooLate;
                }

                var left = new ReadOnlyMemory<byte>[places.Count - done];
                for (var i = 0; i < left.Length; i++)
                {
                    left[i] = keys[places[done + i]];
                }

                foreach (var result in await shards.ReadAsync(keyspace, left, mayBeStale, deadline.Remaining, cancellationToken)
                    .ConfigureAwait(false))
                {
                    if (result is ReadRejected rejected)
                    {
                        return new(rejected.Reason, rejected.Detail) { RetryAfter = rejected.RetryAfter };
                    }

                    var (at, served) = (places[done++], (ReadServed)result);
                    reads[at] = new(keys[at], shard, served.Entry, served.Revision) { MayBeStale = mayBeStale && served.Staleness is null };
                }
            }

            return null;
        }
    }
}
