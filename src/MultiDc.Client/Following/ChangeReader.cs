using MultiDc.Client.Snapshots;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Following;

/// <summary>
/// One call of <see cref="IChangeSource.ReadChangesAsync"/>. A linearizable look gives each shard's revision, and tells whether the keys
/// have changed. Only then is the nearest replica asked for its history.
/// </summary>
internal sealed class ChangeReader(ISnapshotSource source, KeyspaceDescriptor keyspace, ReadOnlyMemory<byte> prefix, int maxEvents)
{
    private readonly ScanRequest keys = new(prefix, null, 1, default);
    private int events;

    public async Task<PrefixChanges> ReadAsync(WatchToken? after, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var known = after?.Keyspace == keyspace.Group ? after : null;
        int[] shards = [.. Enumerable.Range(0, keyspace.ShardCount).Where(number => MultiDcClient.MayHave(keyspace, number, keys))];
        var looks = await Task.WhenAll(shards.Select(LookAsync)).ConfigureAwait(false);
        var revisions = new Revision[keyspace.ShardCount];
        foreach (var (number, look) in shards.Zip(looks))
        {
            if (look.Rejection is { } rejection)
            {
                return PrefixChanges.OfGap($"shard {keyspace.ShardAt(number)}: {rejection.Detail}");
            }

            if (look.LastTransaction is null)
            {
                return PrefixChanges.OfGap("a silo of the previous release does not wait for open transactions");
            }

            revisions[number] = look.Revision;
        }

        var token = WatchToken.OfAllShards(keyspace.Group, revisions);
        if (known is null)
        {
            return PrefixChanges.OfGap(after is null ? "there is no earlier read" : "the keyspace has other shards now", token);
        }

        try
        {
            var found = await Task.WhenAll(shards.Zip(looks, (number, look) =>
                CollectAsync(number, known.RevisionOf(number)!.Value, look, cancellationToken))).ConfigureAwait(false);
            return new(token, [.. found.SelectMany(static ofShard => ofShard)], null);
        }
        catch (Exception exception) when (exception is WatchCompactedException or MultiDcUnavailableException)
        {
            return PrefixChanges.OfGap(exception.Message, token);
        }

        Task<ScanReply> LookAsync(int number) => source.LookAsync(
            keyspace, number, keys with { Cut = CutStep.Look, AwaitsIntents = true, LookedAt = known?.RevisionOf(number) }, timeout,
            cancellationToken);
    }

    private async Task<List<WatchEvent>> CollectAsync(int number, Revision position, ScanReply look, CancellationToken cancellationToken)
    {
        var goal = look.Revision;
        if (goal.Value < position.Value)
        {
            throw new MultiDcUnavailableException(RejectionReason.InvalidArgument, "the earlier read was of another system");
        }

        List<WatchEvent> found = [];
        if (look.UnchangedSince?.Value <= position.Value)
        {
            return found;
        }

        var poll = source.Watch(keyspace, number, WatchFilter.OfScan(keys));
        while (position.Value < goal.Value)
        {
            var reply = await AskAsync(position).ConfigureAwait(false);
            WatchEvent[] page = [.. reply.Revisions.Where(one => one.Revision.Value <= goal.Value).SelectMany(static one => one.Events)];
            if (Interlocked.Add(ref events, page.Length) > maxEvents)
            {
                throw new MultiDcUnavailableException(RejectionReason.LimitReached, $"there are more than {maxEvents} changes");
            }

            found.AddRange(page);
            position = reply.UpTo;
            if (reply.Revisions.Count == 0 && position.Value < goal.Value)
            {
                // The replica is behind. A poll from the goal makes it catch up, or moves on to a replica that can.
                await AskAsync(goal).ConfigureAwait(false);
            }
        }

        return found;

        async Task<WatchReply> AskAsync(Revision after)
        {
            var reply = await poll(after, cancellationToken).ConfigureAwait(false);
            return reply.IsDrained ? throw new MultiDcUnavailableException(RejectionReason.UnknownKeyspace, "a shard was retired") : reply;
        }
    }
}
