using System.Runtime.ExceptionServices;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Snapshots;

/// <summary>
/// One attempt at a snapshot, by the method of backups: start a watch, scan, find a <see cref="Cut"/>, and collect the changes up to it.
/// The watches run beside the other steps, because replicas remember only recent changes.
/// </summary>
internal sealed class SnapshotAttempt(ISnapshotSource source, KeyspaceDescriptor keyspace, SnapshotCall call)
{
    // Polls do not wait at the replica, so that none is in the way when the cut is found.
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(200);

    private readonly SnapshotBuilder builder = new(call.Options.MaxBytes);
    private readonly WatchFilter filter = WatchFilter.Prefix(call.Prefix) with { MayLag = true };

    // The shards that can hold the prefix.
    private readonly int[] shards =
    [
        .. Enumerable.Range(0, keyspace.ShardCount)
            .Where(number => MultiDcClient.MayHave(keyspace, number, new(call.Prefix, null, 1, default))),
    ];

    // The first failure of a step. The other steps end at their next request.
    private ExceptionDispatchInfo? failure;

    /// <exception cref="WatchCompactedException">The replicas have lost changes that the attempt needs.</exception>
    /// <exception cref="MultiDcUnavailableException">There is no snapshot of these shards.</exception>
    public async Task<KeyspaceSnapshot> RunAsync(CancellationToken cancellationToken)
    {
        var watches = await StartWatchesAsync(shards, cancellationToken).ConfigureAwait(false);
        var scan = Task.WhenAll(watches.Select(watch => NoteFailureAsync(ScanAsync(watch, cancellationToken))));
        var search = FindCutAsync(scan, cancellationToken);
        var following = watches.Select(watch => FollowAsync(watch, search, cancellationToken));
        await Task.WhenAll(following.Append(search).Select(NoteFailureAsync)).ConfigureAwait(false);
        failure?.Throw();

        var cut = await search.ConfigureAwait(false);
        var token = await TokenOfAsync(cut, cancellationToken).ConfigureAwait(false);
        return new(builder.Build(cut), token);
    }

    private Task<StartedWatch[]> StartWatchesAsync(IEnumerable<int> numbers, CancellationToken cancellationToken) =>
        Task.WhenAll(numbers.Select(async number =>
        {
            var poll = source.Watch(keyspace, number, filter);
            var first = await PollAsync(poll, null, cancellationToken).ConfigureAwait(false);
            return new StartedWatch(number, poll, first.UpTo);
        }));

    private async Task ScanAsync(StartedWatch watch, CancellationToken cancellationToken)
    {
        var scan = source.Scan(keyspace, watch.Shard, call.Prefix, watch.Start, cancellationToken);
        while (failure is null && await scan.MoveNextAsync(long.MaxValue, cancellationToken).ConfigureAwait(false))
        {
            if (!builder.TryAdd(scan.Current))
            {
                throw TooLarge();
            }
        }
    }

    private async Task<WatchToken> FindCutAsync(Task scan, CancellationToken cancellationToken)
    {
        await scan.ConfigureAwait(false);
        failure?.Throw();

        // Any shard can coordinate a transaction on the prefix, so only a pause of all shards stops these.
        var needsAllToPause = keyspace.HasTransactions && shards.Length < keyspace.ShardCount;
        var cut = await SearchAsync(shards, call.Options.MayPauseWrites && !needsAllToPause).ConfigureAwait(false);
        if (cut.Rejection is { Reason: RejectionReason.Overloaded } && call.Options.MayPauseWrites && needsAllToPause)
        {
            cut = await SearchAsync([.. Enumerable.Range(0, keyspace.ShardCount)], mayPause: true).ConfigureAwait(false);
        }

        return cut.Rejection is { } rejection
            ? throw new MultiDcUnavailableException(rejection.Reason, rejection.Detail)
            : cut.Revisions[0];

        Task<KeyspaceCut> SearchAsync(int[] numbers, bool mayPause) =>
            new CutSearch([keyspace], LookAsync, call.Time, call.Jitter, new(call.Prefix, numbers, mayPause))
                .RunAsync(call.Timeout, cancellationToken);
    }

    private Task<ScanReply> LookAsync(
        KeyspaceDescriptor asked, int number, ScanRequest step, TimeSpan timeout, CancellationToken cancellationToken)
    {
        // A failed attempt must still end its pause.
        if (failure is { } failed && step.Cut != CutStep.Resume)
        {
            return Task.FromException<ScanReply>(failed.SourceException);
        }

        return source.LookAsync(asked, number, step, timeout, cancellationToken);
    }

    // Collects the changes of one shard, until it has all up to the cut.
    private async Task FollowAsync(StartedWatch watch, Task<WatchToken> search, CancellationToken cancellationToken)
    {
        var after = watch.Start;
        var wasEmpty = true;
        while (failure is null)
        {
            if (wasEmpty && !search.IsCompleted)
            {
                await Task.WhenAny(search, Task.Delay(PollPeriod, call.Time, cancellationToken)).ConfigureAwait(false);
            }

            var end = search.IsCompleted ? (await search.ConfigureAwait(false)).RevisionOf(watch.Shard) : null;
            if (after.Value >= end?.Value)
            {
                return;
            }

            var reply = await PollAsync(watch.Poll, after, cancellationToken).ConfigureAwait(false);
            if (!builder.TryAdd(watch.Shard, reply.Revisions))
            {
                throw TooLarge();
            }

            after = reply.UpTo;
            wasEmpty = reply.Revisions.Count == 0;
            if (wasEmpty && after.Value < end?.Value)
            {
                // The replica is behind. A poll from the cut makes it catch up, or moves the watch to a replica that can.
                await PollAsync(watch.Poll, end, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    // A watch of a prefix expects a token of all shards, unless the prefix has a tag. Any recent revision suits a shard without its keys.
    private async Task<WatchToken> TokenOfAsync(WatchToken cut, CancellationToken cancellationToken)
    {
        if (MultiDcClient.IsOfOneShard(keyspace, filter))
        {
            return WatchToken.OfShard(keyspace.Group, keyspace.ShardCount, shards[0], cut.RevisionOf(shards[0])!.Value);
        }

        var others = await StartWatchesAsync(cut.Shards.Except(shards), cancellationToken).ConfigureAwait(false);
        return others.Aggregate(cut, static (token, other) => token.With(other.Shard, other.Start));
    }

    private static async Task<WatchReply> PollAsync(PollChanges poll, Revision? after, CancellationToken cancellationToken)
    {
        var reply = await poll(after, cancellationToken).ConfigureAwait(false);
        return reply.IsDrained ? throw new MultiDcUnavailableException(RejectionReason.UnknownKeyspace, "a shard was retired") : reply;
    }

    // RunAsync throws the first failure after all steps have ended.
    private async Task NoteFailureAsync(Task step)
    {
        try
        {
            await step.ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            Interlocked.CompareExchange(ref failure, ExceptionDispatchInfo.Capture(exception), null);
        }
    }

    private MultiDcUnavailableException TooLarge() => new(
        RejectionReason.LimitReached,
        $"the snapshot needs more than {call.Options.MaxBytes} bytes of memory, including the changes during the call. Use a longer "
            + $"prefix, raise {nameof(SnapshotOptions)}.{nameof(SnapshotOptions.MaxBytes)}, or use 'multidc backup create'");

    private sealed record StartedWatch(int Shard, PollChanges Poll, Revision Start);
}
