using MultiDc.Client.Transactions;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>What transactions need.</summary>
internal sealed partial class MultiDcClient : IHasShardAccess
{
    public IShardAccess Shards => new ShardAccess(this, ring, options, time);

    private async Task<WriteResult> WriteAcrossShardsAsync(
        KeyspaceDescriptor keyspace, BatchOperation batch, Deadline deadline, CancellationToken cancellationToken)
    {
        // An operator may just have turned transactions on.
        if (!TransactionLimits.MayRun(keyspace, batch)
            && await RefreshInTimeAsync(deadline, cancellationToken).ConfigureAwait(false) is { } newest
            && newest.TryGetKeyspace(keyspace.Name, out var found))
        {
            if (found.Group != keyspace.Group)
            {
                return new Rejected(RejectionReason.UnknownKeyspace, $"keyspace '{keyspace.Name}' was dropped and created again");
            }

            keyspace = found;
        }

        var sent = TransactionLimits.Address(keyspace, batch);
        if (TransactionLimits.DescribeProblem(keyspace, sent) is { } problem)
        {
            return new Rejected(RejectionReason.InvalidArgument, problem);
        }

        var decider = keyspace.ShardOf(sent.Key.Span);
        var noted = session is null ? []
            : sent.Keys.Append(sent.Key).Select(key => keyspace.ShardOf(key.Span)).Distinct()
                .ToDictionary(shard => shard.Number, session.Begin);
        guardedShards.Note(keyspace, sent);
        var result = await router.WriteAsync(decider, keyspace.FullPlaces, sent, deadline.Remaining, cancellationToken)
            .ConfigureAwait(false);

        // A replica that has reached the revision of a prepare has the intent, so a read waits for it.
        foreach (var (shard, write) in noted)
        {
            write.Note(shard == decider.Number ? (result as Applied)?.Revision ?? (result as Rejected)?.Revision ?? default
                : (result as AppliedBatch)?.OtherShards?.GetValueOrDefault(shard) ?? default);
        }

        // These tell about the state of any shard of the batch, but have only the decider's revision.
        if (result is Rejected { Reason: RejectionReason.NotAnInteger or RejectionReason.OutOfRange or RejectionReason.FencingTokenStale })
        {
            foreach (var shard in noted.Keys.Where(shard => shard != decider.Number))
            {
                session!.NoteUnknownRevision(keyspace.ShardAt(shard));
            }
        }

        return result;
    }

    // The result is that of the shard that the caller has named. Another that refuses or does not answer keeps the name.
    private async Task<WriteResult> ForgetInParticipantsAsync(
        KeyspaceDescriptor keyspace, ForgetGuardOperation forget, Task<WriteResult> inDecider, Deadline deadline,
        CancellationToken cancellationToken)
    {
        var result = await inDecider.ConfigureAwait(false);
        if (result is Applied)
        {
            var keys = guardedShards.Take(keyspace, forget.Guard!.Name, keyspace.ShardOf(forget.Key.Span));
            await Task.WhenAll(keys.Select(key => router.WriteAsync(
                keyspace.ShardOf(key), keyspace.FullPlaces, forget with { Key = key }, deadline.Remaining, cancellationToken)))
                .ConfigureAwait(false);
        }

        return result;
    }

    // Null if no datacenter returns its ring in time.
    private async Task<RingSnapshot?> RefreshInTimeAsync(Deadline deadline, CancellationToken cancellationToken)
    {
        var asking = ring.RefreshAsync(cancellationToken);
        await ((Task)asking).WaitAsync(deadline.Remaining, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return asking.IsCompleted ? await asking.ConfigureAwait(false) : null;
    }

    private async Task<ReadResult[]> ReadOfShardAsync(
        KeyspaceDescriptor keyspace, ReadOnlyMemory<byte>[] keys, bool mayBeStale, TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        var shard = keyspace.ShardOf(keys[0].Span);
        var noted = session?.Begin(shard);

        // A single read can share its call with those of other callers.
        ReadResult[] results = keys is [var only]
            ? [await router.ReadAsync(shard, keyspace.FullPlaces, only, timeout, hasPriority: false, cancellationToken, mayBeStale)
                .ConfigureAwait(false)]
            : (await router.ReadManyAsync(shard, keyspace.FullPlaces, keys, mayBeStale, timeout, cancellationToken).ConfigureAwait(false))
                .Results;
        if (noted is { } read && results.OfType<ReadServed>().MaxBy(static served => served.Revision.Value) is { } newest)
        {
            if (newest.Staleness is null)
            {
                read.NoteMaybeOlder(newest.Revision);
            }
            else
            {
                read.Note(newest.Revision);
            }
        }

        return results;
    }

    private async Task<bool> ProveUnwrittenAsync(
        KeyspaceDescriptor keyspace, KeyRead read, Revision upTo, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var reply = await router.ReadChangesAsync(
            read.Shard, keyspace.FullPlaces, read.Key, read.Revision, options.Watch.MaxStaleness, timeout, cancellationToken)
            .ConfigureAwait(false);
        return reply is { Rejection: null, CompactedTo: null } && reply.UpTo.Value >= upTo.Value
            && reply.Revisions.All(change => change.Revision.Value > upTo.Value);
    }

    private sealed class ShardAccess(MultiDcClient client, RingCache ring, MultiDcClientOptions options, TimeProvider time) : IShardAccess
    {
        public TimeSpan DefaultTimeout => options.DefaultTimeout;

        public TimeProvider Time => time;

        public ValueTask<(KeyspaceDescriptor? Keyspace, Rejected? Problem)> FindAsync(
            string keyspace, TimeSpan timeout, CancellationToken cancellationToken) => ring.FindAsync(keyspace, timeout, cancellationToken);

        public Task<KeyspaceDescriptor?> FindSuccessorAsync(
            KeyspaceDescriptor gone, TimeSpan timeout, CancellationToken cancellationToken) =>
            ring.FindSuccessorAsync(gone, cancellationToken);

        // No call of this class reaches another keyspace.
        public Task<Rejected?> ConfirmAsync(KeyspaceDescriptor keyspace, TimeSpan timeout, CancellationToken cancellationToken) =>
            Task.FromResult<Rejected?>(null);

        public Task<ReadResult[]> ReadAsync(
            KeyspaceDescriptor keyspace, ReadOnlyMemory<byte>[] keys, bool mayBeStale, TimeSpan timeout,
            CancellationToken cancellationToken) =>
            client.ReadOfShardAsync(keyspace, keys, mayBeStale, timeout, cancellationToken);

        public Task<bool> ProveUnwrittenAsync(
            KeyspaceDescriptor keyspace, KeyRead read, Revision upTo, TimeSpan timeout, CancellationToken cancellationToken) =>
            client.ProveUnwrittenAsync(keyspace, read, upTo, timeout, cancellationToken);

        public Task<WriteResult> WriteAsync(
            KeyspaceDescriptor keyspace, BatchOperation batch, TimeSpan timeout, CancellationToken cancellationToken) =>
            client.WritingOnlyTo(keyspace).WriteAsync(keyspace.Name, batch, timeout, cancellationToken);
    }
}
