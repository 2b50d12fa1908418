using MultiDc.Grains;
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
        Held.PauseOrResume(request.Cut);
        var page = await Pump.ReadAsync(
            state => Held.ScanAsync(state, request), static no => new ScanReply([], false, no), request.Timeout,
            allowsFollower: world.UsesFollowers && request.Cut == default);
        return await Held.WaitIfPageIsHeldAsync(page, request, limit.Left);
    }

    private Task<ReadResult?> ReadOwnAsync(ReadOnlyMemory<byte> key, LogIndex atLeast, ReadLevelKind level, TimeLimit limit) =>
        Held.GetOwnAsync(key, atLeast, null, Replica.Datacenter, level, limit.Left);
}
