using MultiDc.Grains;
using MultiDc.Server.Pump;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Serving;

/// <summary>Both sides of a write whose client also waits for the outcome at the follower in its own datacenter.</summary>
internal sealed class FollowerCommits(ShardId shard, RingView policies, TimeProvider time)
{
    private static readonly Unknown NotRunning = new("the replica is not running");

    public static bool OnlyAwaits(WriteRequest write) => write?.Operation is AwaitOutcomeOperation;

    /// <summary>At the follower.</summary>
    public static Task<WriteResult[]> AwaitAsync(ReplicaPump? pump, WriteRequest[] writes) =>
        pump?.AwaitedWrites.WaitAsync(writes) ?? Task.FromResult<WriteResult[]>([.. writes.Select(static _ => NotRunning)]);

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

    /// <summary>Before a full shard refuses writes, it must apply the deletions that a follower may have acknowledged already.</summary>
    public async ValueTask CatchUpIfFullAsync(ReplicaPump? pump, TimeSpan timeout)
    {
        if (pump is { Status: { Role: RaftRole.Leader } status, Size.MaxBytes: { } max } && status.Applied < status.Last
            && timeout > TimeSpan.Zero && IsEnabled() && pump.Size.FindUsedBytes(status.Term, max) >= max)
        {
            await ((Task)pump.ReadIndexAsync()).WaitAsync(timeout / 2, time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    private bool IsEnabled() => policies.Ring.TryGetGroup(shard.Keyspace, out var keyspace) && keyspace.HasFollowerCommits
        && ReleaseGate.FollowerAnswers.Ask(policies.Ring).IsYes;
}
