using Microsoft.Extensions.Logging;
using MultiDc.Grains;

namespace MultiDc.Routing.Shards;

/// <summary>
/// With follower commits, the local follower knows a write's outcome before the leader's reply arrives. The write goes to the leader as
/// usual, and the follower is only asked for the outcome. So a follower that fails costs neither time nor a retry.
/// </summary>
internal sealed partial class ShardRouter
{
    // These requests wait at the replica, so they share no calls with writes.
    private readonly Batchers outcomeBatchers = new(RetryRules.LongestCall, time, logger, metrics);

    [LoggerMessage(3031, LogLevel.Debug, "Replica {Replica} did not report the outcome of a write: {Reason}")]
    private static partial void LogNoOutcome(ILogger logger, ReplicaAddress replica, string reason);

    private async Task<WriteResult> WriteAndAskFollowerAsync(ReplicaCall call, ReplicaAddress follower, WriteRequest write)
    {
        var fromLeader = call.WriteAsync(write with { AwaitedIn = follower.Datacenter.Value });
        var fromFollower = AskForOutcomeAsync(follower, write);
        await Task.WhenAny(fromLeader, (Task)fromFollower).ConfigureAwait(false);
        if (fromFollower.IsCompleted && await fromFollower.ConfigureAwait(false) is { } outcome)
        {
            fromLeader.Ignore();
            followers.NoteAnswer(isWrite: true);
            return outcome;
        }

        return await fromLeader.ConfigureAwait(false);
    }

    // Null unless the follower has applied the write's entry. Its own refusals say nothing about the write.
    private async Task<WriteResult?> AskForOutcomeAsync(ReplicaAddress follower, WriteRequest write)
    {
        var batcher = outcomeBatchers.Of(follower);
        try
        {
            if (!links.TryGetLink(follower.Datacenter, out var link) || !link.TryGetGrain<IReplicaGrain>(batcher.Key, out var grain))
            {
                return null;
            }

            var question = new WriteRequest(write.Session, write.Sequence, AwaitOutcomeOperation.Instance, write.Timeout / 2)
            {
                SessionProof = write.SessionProof,
            };
            var answer = await new ReplicaCall(grain, batcher, write.Timeout, link, link.Lost).WriteAsync(question).ConfigureAwait(false);
            return AttemptDecision.IsRecorded(answer) ? answer : null;
        }
        catch (Exception exception)
        {
            LogNoOutcome(logger, follower, exception.Message);
            followers.Avoid(follower.Shard, FollowerFault.Failed);
            return null;
        }
    }
}
