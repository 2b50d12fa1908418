using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Serving;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;

namespace MultiDc.TestingHost.InMemory;

/// <summary>
/// Commits a batch over several shards with the plan and the steps of silos. It holds all its shards meanwhile. So nobody meets an intent,
/// and one attempt is enough. The client has checked the batch against <see cref="TransactionLimits"/>.
/// </summary>
internal sealed class MemoryTransaction(MemorySystem system, KeyspaceDescriptor keyspace, BatchOperation batch)
{
    private readonly TransactionPlan plan = new(keyspace, batch);
    private readonly SortedList<int, (ShardId Id, MemoryShard Shard)> shards = [];

    /// <summary>Null if the keyspace was dropped.</summary>
    public WriteResult? Commit(WriteRequest request)
    {
        foreach (var id in batch.Keys.Append(batch.Key).Select(key => keyspace.ShardOf(key.Span)).Distinct())
        {
            if (system.Find(id) is not (_, var shard))
            {
                return null;
            }

            shards.Add(id.Number, (id, shard));
        }

        // All take the shards in the order of their numbers, so there is no deadlock.
        return HoldFrom(0);

        WriteResult HoldFrom(int at) =>
            at < shards.Count ? shards.Values[at].Shard.Hold(() => HoldFrom(at + 1)) : FindFullShard() ?? Decide(request);
    }

    private Rejected? FindFullShard() => shards.Values
        .Select(one => ClientRequests.DescribeOverQuota(one.Id, plan.PartOf(one.Id.Number), one.Shard.Bytes, keyspace.MaxShardBytes))
        .FirstOrDefault(static full => full is not null) is { } found ? new(RejectionReason.QuotaExceeded, found) : null;

    private WriteResult Decide(WriteRequest request)
    {
        // Scans tell transactions apart by their numbers. The only term of a shard in memory is 1.
        var decider = shards[plan.Decider].Shard;
        var attempt = new AttemptId(plan.Decider, Term: 1, Number: decider.History.UpTo.Value);
        WriteResult[] votes = [.. plan.Participants.Select(at => shards[at].Shard.Write(plan.PrepareOf(attempt, at)))];
        var decide = plan.Decide(attempt, votes)
            ?? throw new InvalidOperationException($"a shard in memory has not voted: {string.Join(", ", votes.AsEnumerable())}");
        var result = decider.Apply(new WriteCommand(request.Session, request.Sequence, decide)).Result;
        var finish = new FinishOperation(attempt, IsCommit: decider.TakeDecision(attempt));
        foreach (var (at, _) in plan.Participants.Zip(votes).Where(static voter => TransactionPlan.MayHold(voter.Second)))
        {
            shards[at].Shard.Write(finish);
        }

        return plan.ResultOf(result, votes);
    }
}
