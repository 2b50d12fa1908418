using MultiDc.Client;
using MultiDc.Client.Snapshots;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Snapshots;

/// <summary>Sends the requests of a snapshot to the simulated replicas. Pages are small, and often come from replicas that lag.</summary>
internal sealed class SimulatedSource(SnapshotWorld world, SimulatedRouter router, RunRandom random) : ISnapshotSource
{
    private KeyspaceDescriptor known = world.Keyspace;

    public TimeSpan Timeout => 3 * world.Plan.AttemptTimeout;

    // The copy of the ring stays old until a shard says that it is gone.
    public Task<KeyspaceDescriptor> FindAsync(KeyspaceDescriptor? gone, CancellationToken cancellationToken)
    {
        if (gone is not null)
        {
            world.Counts.Hit("StartedOverAfterSplit");
            known = random.OneIn(3) ? known : world.Keyspace;
        }

        return Task.FromResult(known);
    }

    public PollChanges Watch(KeyspaceDescriptor keyspace, int number, WatchFilter filter)
    {
        var (replica, maxBytes) = (random.Next(ShardWorld.Places.Length), random.PickOf(1, 500, 100_000));
        return PollAsync;

        async Task<WatchReply> PollAsync(Revision? after, CancellationToken cancellationToken)
        {
            var forgotten = new HashSet<int>();
            for (var end = world.Events.Now + Timeout; world.Events.Now < end; replica = (replica + 1) % ShardWorld.Places.Length)
            {
                var reply = await router.SendAsync(
                    world.ShardAt(keyspace, number), replica, "a poll", (to, _) => to.PollAsync(filter, after, maxBytes), end);
                if (reply is { IsDrained: true } or { Rejection: null, CompactedTo: null })
                {
                    return reply;
                }

                if (reply?.CompactedTo is { } oldest && forgotten.Add(replica) && forgotten.Count == 2)
                {
                    world.Counts.Hit("HistoryLost");
                    throw new WatchCompactedException(keyspace.ShardAt(number), after.GetValueOrDefault(), oldest);
                }

                await world.DelayAsync(random.BetweenMilliseconds(1, 100));
            }

            throw new MultiDcUnavailableException(RejectionReason.Unavailable, "no replica has served the poll");
        }
    }

    public async Task<ScanReply> ReadPageAsync(
        KeyspaceDescriptor keyspace, int number, ScanRequest page, Revision? atLeast, CancellationToken cancellationToken)
    {
        var (shard, request) = (world.ShardAt(keyspace, number), page with { MaxEntries = random.PickOf(1, 2, 100, 100) });
        var reply = atLeast is null ? null : await router.SendAsync(
            shard, random.Next(ShardWorld.Places.Length), "a page of any age", (to, _) => to.ScanOwnAsync(request),
            world.Events.Now + Timeout);
        if (reply is not { Rejection: null } || reply.Revision.Value < atLeast?.Value)
        {
            reply = await AskLeaderAsync(shard, request, Timeout);
        }

        return reply.Rejection is { } rejection ? throw new MultiDcUnavailableException(rejection.Reason, rejection.Detail) : reply;
    }

    public async Task<ScanReply> LookAsync(
        KeyspaceDescriptor keyspace, int number, ScanRequest step, TimeSpan timeout, CancellationToken cancellationToken)
    {
        // Some shards report neither prefixes nor rests.
        var shard = world.ShardAt(keyspace, number);
        var isOld = world.Plan.Clients % 3 == 0 && shard % 2 == 0 && !step.AwaitsIntents;
        var look = await AskLeaderAsync(shard, isOld ? step with { Prefix = default, LookedAt = null } : step, timeout);
        if (look.IsPaused && step.Cut == CutStep.Pause)
        {
            world.Counts.Hit("Paused");
        }

        if (look.RestsFor > TimeSpan.Zero && step.Cut == CutStep.Look)
        {
            world.Counts.Hit("MetRestingLeader");
        }

        return isOld ? look with { RestsFor = null, IsPaused = false } : look;
    }

    private async Task<ScanReply> AskLeaderAsync(int shard, ScanRequest request, TimeSpan timeout)
    {
        ScanReply? last = null;
        var served = await router.ReadAsync(
            shard, $"scan ({request.Cut})", async (to, left) => last = await to.ScanAsync(request with { Timeout = left }), timeout);
        var isGone = last?.Rejection?.Reason == RejectionReason.UnknownKeyspace;
        return served ?? new([], false, new(isGone ? RejectionReason.UnknownKeyspace : RejectionReason.Unavailable, "not served"));
    }
}
