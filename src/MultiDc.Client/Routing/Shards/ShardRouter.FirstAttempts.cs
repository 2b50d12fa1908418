using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>An attempt that has its place in the <see cref="ShardAdmission"/>, but no <see cref="ShardRequest"/> yet.</summary>
internal readonly record struct FirstAttempt(ReplicaPlace Replica, ReplicaCall Call, ShardAdmission Admission, long SentAt);

/// <summary>
/// Nearly every get and write is answered promptly by the first replica that it asks. So if the leader is known and a place is free, the
/// first attempt needs neither a timer nor the state for retries. After a refusal or a delay, a <see cref="ShardRequest"/> takes it over.
/// </summary>
internal sealed partial class ShardRouter
{
    private readonly LateCalls lateCalls = new(options.AttemptTimeout / 4, time);

    // False if the request must begin as a ShardRequest. "writeBytes" is zero for a read.
    private bool TryBeginFirst(
        ShardId shard, IReadOnlyList<ReplicaPlace> replicas, TimeSpan timeout, long writeBytes, CancellationToken cancellationToken,
        out FirstAttempt first, Batchers? way = null)
    {
        first = default;
        if (Through is not null || WriteHere is not null || cancellationToken.IsCancellationRequested || ended.IsCancellationRequested
            || leaders.Get(shard) is not { } leader || !replicas.Contains(leader)
            || !links.TryGetLink(leader.Datacenter, out var link) || !link.IsUp)
        {
            return false;
        }

        // The shared timer cannot keep a shorter time limit.
        var rules = new RetryRules(options.AttemptTimeout, link.RoundTripTime.GetValueOrDefault());
        var patience = rules.Usual;
        if (WaitTime.Require(timeout) < patience)
        {
            return false;
        }

        var isWrite = writeBytes > 0;
        var follower = isWrite ? null : followers.Find(shard, replicas, leader);
        var replica = follower ?? leader;
        var batcher = (way ?? batchers).Of(ReplicaAddress.Of(shard, replica));
        if ((follower is not null && !links.TryGetLink(replica.Datacenter, out link))
            || !link.TryGetGrain<IReplicaGrain>(batcher.Key, out var grain))
        {
            return false;
        }

        var call = new ReplicaCall(grain, batcher, rules.CallTimeout(timeout), link, link.Lost) { AllowsFollower = follower is not null };
        first = new(replica, call, AdmissionOf(shard, hasPriority: false), time.GetTimestamp());
        return first.Admission.TryEnter(isWrite, writeBytes);
    }

    // False if the answer was late. Then a ShardRequest judges whether that means overload.
    private bool TryReportPrompt(in FirstAttempt first, bool isWrite)
    {
        var took = time.GetElapsedTime(first.SentAt);
        if (took > lateCalls.Limit)
        {
            return false;
        }

        first.Admission.Answered(took, lateCalls.Limit, isWrite ? first.Admission.WriteBytesInProgress : null);
        return true;
    }

    private ShardRequest TakeOver(
        in FirstAttempt first, Task? call, ShardId shard, IReadOnlyList<ReplicaPlace> replicas, TimeSpan timeout, long writeBytes,
        CancellationToken cancellationToken)
    {
        var follower = first.Call.AllowsFollower ? first.Replica : (ReplicaPlace?)null;
        var request = NewRequest(shard, replicas, timeout, cancellationToken, writeBytes, hasPriority: false, follower);
        request.TakeOver(first, call);
        return request;
    }
}
