using MultiDc.Grains;
using MultiDc.Server.Pump;
using MultiDc.Server.Ring;
using MultiDc.Server.Transactions;

namespace MultiDc.Server.Serving;

/// <summary>Both sides of a write whose client also waits for the outcome at the follower in its own datacenter.</summary>
internal sealed class FollowerCommits(ShardId shard, RingView policies, TimeProvider time)
{
    private static readonly Unknown Declined = new("the replica is not running, or its silo is degraded");

    public static bool OnlyAwaits(WriteRequest write) => write?.Operation is AwaitOutcomeOperation;

    /// <summary>At the follower.</summary>
    public static Task<WriteResult[]> AwaitAsync(ReplicaPump? pump, WriteRequest[] writes) =>
        pump is { IsDegradedFollower: false }
            ? pump.AwaitedWrites.WaitAsync(writes)
            : Task.FromResult<WriteResult[]>([.. writes.Select(static _ => Declined)]);

    /// <summary>At the leader, after the writes of one client were proposed.</summary>
    public void Offer(ReplicaPump? pump, ReadOnlySpan<WriteRequest> writes)
    {
        foreach (var write in writes)
        {
            if (write.AwaitedIn is { } datacenter && IsEnabled())
            {
                pump?.OfferCommitTo(new(datacenter));
                return;
            }
        }
    }

    /// <summary>True if a shard with a quota may not have applied a deletion that a follower has acknowledged already.</summary>
    public bool MayOverestimateSize(ReplicaPump? pump) =>
        pump is { Size.MaxBytes: not null, Status: { Role: RaftRole.Leader } status } && status.Applied < status.Last && IsEnabled();

    /// <summary>Waits until the leader has applied all acknowledged writes, for at most half of the time. Returns the rest.</summary>
    public async Task<TimeSpan> CatchUpAsync(ReplicaPump? pump, TimeSpan timeout)
    {
        var limit = new TimeLimit(time, timeout);
        await limit.WaitAsync(pump?.ReadIndexAsync() ?? Task.CompletedTask, limit.Left / 2);
        return limit.Left;
    }

    private bool IsEnabled() => policies.Ring.TryGetGroup(shard.Keyspace, out var keyspace) && keyspace.HasFollowerCommits;
}
