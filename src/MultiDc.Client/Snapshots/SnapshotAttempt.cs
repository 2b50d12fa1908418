using System.Runtime.ExceptionServices;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client.Snapshots;

/// <summary>
/// One attempt at a consistent read, by the method of backups: scan, choose a cut after the scan, and collect the changes from the first
/// pages up to that cut. The changes are polled beside the other steps, because replicas remember only recent ones.
/// </summary>
/// <remarks>
/// The steps throw <see cref="WatchCompactedException"/> if the replicas have lost changes, and <see cref="MultiDcUnavailableException"/>
/// if a shard does not answer or is gone.
/// </remarks>
internal sealed class SnapshotAttempt : IDisposable
{
    // Polls do not wait at the replica, so that none is in the way when a step ends.
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(200);

    // Writes to other keys also push changes out of the replicas' memory, so a shard that advances is polled sooner.
    private static readonly TimeSpan BusyPollPeriod = TimeSpan.FromMilliseconds(25);

    private readonly ISnapshotSource source;
    private readonly KeyspaceDescriptor keyspace;
    private readonly SnapshotCall call;
    private readonly ChangeBuffer changes;
    private readonly SnapshotBuilder builder;

    // The shards that can hold the keys.
    private readonly ShardFollower[] shards;

    // The first failure of a step or a poll. The others end at their next request.
    private ExceptionDispatchInfo? failure;

    public SnapshotAttempt(ISnapshotSource source, KeyspaceDescriptor keyspace, SnapshotCall call)
    {
        this.source = source;
        this.call = call;
        this.keyspace = keyspace;
        changes = new(call.Keys, call.MemoryBytes);
        builder = new(new(call.Keys.Backwards), call.MemoryBytes);
        shards =
        [
            .. Enumerable.Range(0, keyspace.ShardCount).Where(number => MultiDcClient.MayHave(keyspace, number, call.Keys)).Select(Follow),
        ];
    }

    private WatchFilter Filter => WatchFilter.OfScan(call.Keys);

    /// <summary>Reads all entries. Returns false as soon as they need more than this much memory.</summary>
    public async Task<bool> TryScanAsync(long maxBytes, CancellationToken cancellationToken)
    {
        var fits = true;
        await WhileFollowingAsync(ReadAsync(), cancellationToken).ConfigureAwait(false);
        return fits;

        async Task ReadAsync()
        {
            var scans = Array.ConvertAll(shards, shard => new ShardScan(call.Keys, page => ReadPageAsync(shard, page, cancellationToken)));
            var entries = ShardMerge.ReadAsync(keyspace.Partitioning, scans, call.Keys.Backwards, ShardMerge.AllEntries, cancellationToken);
            await foreach (var entry in entries.ConfigureAwait(false))
            {
                fits = builder.Bytes + SnapshotFormats.SizeOf(entry.Key, entry) <= maxBytes;
                if (!fits)
                {
                    return;
                }

                builder.Add(entry);
            }
        }
    }

    /// <summary>Counts the keys at a cut that has whole transactions.</summary>
    public async Task<long> CountAsync(CancellationToken cancellationToken)
    {
        const int ShardsAtOnce = 16;
        var counts = shards.ToDictionary(static shard => shard.Number, static _ => new ShardCount());
        var lanes = shards.Index().GroupBy(static one => one.Index % ShardsAtOnce, static one => one.Item);
        await WhileFollowingAsync(Task.WhenAll(lanes.Select(CountLaneAsync)), cancellationToken).ConfigureAwait(false);
        foreach (var change in changes.Read(await FindWholeCutAsync(cancellationToken).ConfigureAwait(false)))
        {
            counts[change.Shard].Apply(change);
        }

        return counts.Values.Sum(static count => count.Keys);

        async Task CountLaneAsync(IEnumerable<ShardFollower> lane)
        {
            foreach (var shard in lane)
            {
                for (var request = call.Keys; request is not null;)
                {
                    var page = await ReadPageAsync(shard, request, cancellationToken).ConfigureAwait(false);
                    counts[shard.Number].Add(page);
                    request = page is { HasMore: true, Entries: [.., var last] } ? request with { After = last.Key } : null;
                }
            }
        }
    }

    /// <summary>
    /// Finds a cut that has each transaction completely or not at all, and every write that was acknowledged before the scan. It takes at
    /// most two rounds however busy the keys are, and delays no write.
    /// </summary>
    public async Task<WatchToken> FindWholeCutAsync(CancellationToken cancellationToken)
    {
        // The first page waits for intents, so if it is the only one, it is complete.
        if (shards is [] or [{ PageCount: 1 }])
        {
            return LeastCut();
        }

        if (!HaveTransactions())
        {
            await ReachAsync(LeastCut(), cancellationToken).ConfigureAwait(false);
            if (!HaveTransactions())
            {
                return LeastCut();
            }
        }

        // Whatever was seen so far is committed, so the first round completes it. But that round brings in other transactions.
        Array.ForEach(shards, static shard => shard.KeepParts());
        await AwaitTransactionsAsync(cancellationToken).ConfigureAwait(false);
        var least = LeastCut();
        if (shards.Length == 1 || !shards.Any(shard => shard.Parts.Any(part => least.Contains(part.Shard, part.Revision))))
        {
            return least;
        }

        // The second round completes those, and whatever else it brings is left out.
        await AwaitTransactionsAsync(cancellationToken).ConfigureAwait(false);
        return WholeCut.Find(least, shards.SelectMany(static shard => shard.Parts));

        bool HaveTransactions() => Array.Exists(shards, static shard => shard.HasTransactions);
    }

    /// <summary>Finds a cut whose keys all existed at one instant.</summary>
    public async Task<WatchToken> FindInstantAsync(bool mayPause, CancellationToken cancellationToken)
    {
        var search = SearchAsync();
        await WhileFollowingAsync(search, cancellationToken).ConfigureAwait(false);
        var cut = await search.ConfigureAwait(false);
        if (cut.Rejection is { } rejection)
        {
            throw new MultiDcUnavailableException(rejection.Reason, rejection.Detail);
        }

        await ReachAsync(cut.Revisions[0], cancellationToken).ConfigureAwait(false);
        return cut.Revisions[0];

        async Task<KeyspaceCut> SearchAsync()
        {
            // Any shard can coordinate a transaction on the prefix, so only a pause of all shards stops these.
            var needsAllToPause = keyspace.HasTransactions && shards.Length < keyspace.ShardCount;
            var found = await SearchInAsync(shards.Select(static shard => shard.Number), mayPause && !needsAllToPause)
                .ConfigureAwait(false);
            if (found.Rejection is { Reason: RejectionReason.Overloaded } && mayPause && needsAllToPause)
            {
                found = await SearchInAsync(Enumerable.Range(0, keyspace.ShardCount), pauses: true).ConfigureAwait(false);
            }

            return found;
        }

        Task<KeyspaceCut> SearchInAsync(IEnumerable<int> numbers, bool pauses) =>
            new CutSearch([keyspace], LookAsync, call.Time, call.Jitter, new(call.Keys.Prefix, [.. numbers], pauses))
                .RunAsync(call.Timeout, cancellationToken);
    }

    /// <summary>Returns the entries at a cut of this attempt. They are read from its temporary files.</summary>
    public IEnumerable<KeyValueEntry> EntriesAt(WatchToken cut) => builder.Build(changes.Read(cut));

    /// <summary>Returns the token from which a watch of the prefix reports exactly the changes that the cut lacks.</summary>
    public async Task<WatchToken> TokenOfAsync(WatchToken cut, CancellationToken cancellationToken)
    {
        if (MultiDcClient.IsOfOneShard(keyspace, Filter))
        {
            return WatchToken.OfShard(keyspace.Group, keyspace.ShardCount, shards[0].Number, cut.RevisionOf(shards[0].Number)!.Value);
        }

        // Such a watch expects a token of all shards. Any recent revision suits a shard without its keys.
        int[] others = [.. cut.Shards.Except(shards.Select(static shard => shard.Number))];
        var recent = await Task.WhenAll(others.Select(number => Follow(number).FindRecentAsync(cancellationToken))).ConfigureAwait(false);
        return others.Zip(recent).Aggregate(cut, static (token, other) => token.With(other.First, other.Second));
    }

    public void Dispose()
    {
        changes.Dispose();
        builder.Dispose();
    }

    private ShardFollower Follow(int number) => new(number, source.Watch(keyspace, number, Filter), changes);

    private WatchToken LeastCut()
    {
        var revisions = new Revision[keyspace.ShardCount];
        Array.ForEach(shards, shard => revisions[shard.Number] = shard.Least);
        return WatchToken.OfAllShards(keyspace.Group, revisions);
    }

    private async Task<ScanReply> ReadPageAsync(ShardFollower shard, ScanRequest request, CancellationToken cancellationToken)
    {
        failure?.Throw();
        var page = await source.ReadPageAsync(keyspace, shard.Number, request, shard.LeastOfPages, cancellationToken)
            .ConfigureAwait(false);
        shard.NotePage(page);
        return page;
    }

    // Afterwards, the changes have all parts of each transaction that was committed before the call.
    private async Task AwaitTransactionsAsync(CancellationToken cancellationToken)
    {
        var step = call.Keys with { Cut = CutStep.Look, CountsOnly = false, AwaitsIntents = true };
        var looking = Task.WhenAll(shards.Select(shard =>
            LookAsync(keyspace, shard.Number, step with { LookedAt = shard.Position }, call.Timeout, cancellationToken)));
        await WhileFollowingAsync(looking, cancellationToken).ConfigureAwait(false);
        foreach (var (shard, look) in shards.Zip(await looking.ConfigureAwait(false)))
        {
            if (look.Rejection is { } rejection)
            {
                throw new MultiDcUnavailableException(rejection.Reason, $"shard {keyspace.ShardAt(shard.Number)}: {rejection.Detail}");
            }

            shard.SkipUnchanged(look);
            shard.Require(look.LastTransaction.GetValueOrDefault());
        }

        await ReachAsync(LeastCut(), cancellationToken).ConfigureAwait(false);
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

    private Task ReachAsync(WatchToken cut, CancellationToken cancellationToken) =>
        Task.WhenAll(shards.Select(shard => shard.ReachAsync(cut.RevisionOf(shard.Number)!.Value, cancellationToken)));

    // Throws the first failure after the step and all polls have ended.
    private async Task WhileFollowingAsync(Task step, CancellationToken cancellationToken)
    {
        var ended = NoteFailureAsync(step);
        await Task.WhenAny(ended, Task.Delay(PollPeriod, call.Time, CancellationToken.None)).ConfigureAwait(false);
        await Task.WhenAll(shards.Select(shard => NoteFailureAsync(FollowAsync(shard, ended, cancellationToken))).Append(ended))
            .ConfigureAwait(false);
        failure?.Throw();
    }

    private async Task FollowAsync(ShardFollower shard, Task step, CancellationToken cancellationToken)
    {
        var pauses = new Backoff(PollPeriod, PollPeriod);
        while (failure is null && !step.IsCompleted)
        {
            var before = shard.Position;
            var hadChanges = shard.Start is not null && await shard.PollAsync(cancellationToken).ConfigureAwait(false);
            if (shard.Position != before)
            {
                pauses = new(BusyPollPeriod, PollPeriod);
            }

            if (!hadChanges)
            {
                await Task.WhenAny(step, Task.Delay(pauses.Next(), call.Time, CancellationToken.None)).ConfigureAwait(false);
            }
        }
    }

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
}
