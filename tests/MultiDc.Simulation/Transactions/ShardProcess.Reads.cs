using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;

namespace MultiDc.Simulation.Transactions;

/// <summary>
/// Gets a state that is fresh enough for each level of reading, and hands it to the product's <see cref="HeldReads"/>. A silo does that in
/// <c>ClientRequests</c> and <c>OwnStateReads</c>, whose time limits need the thread pool.
/// </summary>
internal sealed partial class ShardProcess
{
    private static readonly ReadRejected TooStale = new(RejectionReason.TooStale, "the state is not fresh enough");

    private HeldReads Held => transactions!.Reads;

    public async Task<ReadResult> GetAsync(ReadOnlyMemory<byte> key, TimeSpan timeout, bool mayBeStale = false)
    {
        var limit = new TimeLimit(Replica.Clock, timeout);
        var staleness = mayBeStale && (Pump.MayReadUnconfirmed || world.UsesFollowers) ? (TimeSpan?)null : TimeSpan.Zero;
        var result = await (staleness is null
            ? Pump.ReadOwnStateAsync(ReadAsync, static no => no, mayBeRewound: true)
            : Pump.ReadAsync(ReadAsync, static no => no, timeout, allowsFollower: world.UsesFollowers));
        return await Held.WaitIfHeldAsync(result, key, staleness, Replica.Datacenter, ReadLevelKind.Linearizable, limit.Left);

        ValueTask<ReadResult> ReadAsync(Storage.IReplicaState state) =>
            Held.GetAsync(state, key, staleness, Replica.Datacenter, ReadLevelKind.Linearizable);
    }

    public async Task<ReadResult> GetByFollowerAsync(ReadOnlyMemory<byte> key, TimeSpan timeout)
    {
        var limit = new TimeLimit(Replica.Clock, timeout);
        return IsLeader || world.UsesFollowers ? await GetAsync(key, timeout)
            : await freshness!.CatchUpAsync() ? (await ReadOwnAsync(key, default, ReadLevelKind.Linearizable, limit))!
            : TooStale;
    }

    public async Task<ReadResult> GetBoundedAsync(ReadOnlyMemory<byte> key, TimeSpan maxStaleness, TimeSpan timeout)
    {
        var limit = new TimeLimit(Replica.Clock, timeout);
        for (var rounds = 0; rounds < 3; rounds++)
        {
            var read = await freshness!.ReadAsync(maxStaleness, () => ReadOwnAsync(key, default, ReadLevelKind.BoundedStaleness, limit));
            if (read is not null)
            {
                return read;
            }

            await freshness.RefreshAsync();
        }

        return TooStale;
    }

    public async Task<ReadResult> GetAtLeastAsync(ReadOnlyMemory<byte> key, LogIndex atLeast, TimeSpan timeout)
    {
        var limit = new TimeLimit(Replica.Clock, timeout);
        if (Pump.Status.Applied < atLeast)
        {
            _ = freshness!.RefreshAsync();
            await Pump.WaitUntilAppliedAsync(atLeast, timeout);
        }

        return await ReadOwnAsync(key, atLeast, ReadLevelKind.Session, limit) ?? TooStale;
    }

    public async Task<ScanReply> ScanAsync(ScanRequest request)
    {
        var limit = new TimeLimit(Replica.Clock, request.Timeout);
        Held.PauseOrResume(request);
        var page = await Pump.ReadAsync(
            state => Held.ScanAsync(state, request), static no => new ScanReply([], false, no), request.Timeout,
            allowsFollower: world.UsesFollowers && request.Cut == default);
        return await Held.WaitIfPageIsHeldAsync(page, request, limit.Left);
    }

    /// <summary>Reads a page of any age, without waiting for transactions.</summary>
    public Task<ScanReply> ScanOwnAsync(ScanRequest request) => Pump.ReadOwnStateAsync(
        state => Pump.Split.Refusal is { } refusal ? new(new ScanReply([], false, refusal)) : KeyValueReader.ScanAsync(state, request),
        static no => new([], false, no));

    /// <summary>Answers a watch that does not wait for changes, as <c>ReplicaWatches</c> does. The state may be of any age.</summary>
    public async Task<WatchReply> PollAsync(WatchFilter filter, Revision? after, int maxBytes)
    {
        if (after?.Value > Pump.History.UpTo.Value)
        {
            await freshness!.CatchUpAsync();
        }

        var (phase, from) = (Pump.Split.State.Phase, after ?? Pump.History.UpTo);
        if (phase == ShardPhase.Closed || Pump.DescribeWhyNoWatch() is not null || from.Value > Pump.History.UpTo.Value)
        {
            return new([], default, null, TooStale);
        }

        var page = Pump.History.Read(filter, from, maxBytes);
        return phase == ShardPhase.Retired && page is { Revisions: [], CompactedTo: null }
            ? new([], from, null, Pump.Split.Refusal) { IsDrained = true }
            : new(page.Revisions, page.UpTo, page.CompactedTo, null);
    }

    private Task<ReadResult?> ReadOwnAsync(ReadOnlyMemory<byte> key, LogIndex atLeast, ReadLevelKind level, TimeLimit limit) =>
        Held.GetOwnAsync(key, atLeast, null, Replica.Datacenter, level, limit.Left);
}
