using MultiDc.Grains;

namespace MultiDc.Simulation.Transactions;

/// <summary>Knows the tokens of one lock, and checks each guarded write at its commit.</summary>
internal sealed class GuardLedger(TransactionWorld world)
{
    /// <summary>The key of this name has the lock's tag. Other keys only share its shard.</summary>
    public const string LockName = "c0";

    private const string NoFormerHolder = nameof(NoFormerHolder);

    private readonly List<(TimeSpan At, int Shard, ulong Token)> committed = [];

    /// <summary>The token of each acquisition, after a first one of zero.</summary>
    public List<ulong> Tokens { get; } = [0];

    public void Commit(ClientWrite write, int decider, LogIndex index)
    {
        if (write.Steps.Any(static step => step is FenceOperation))
        {
            Tokens.Add(index.Value);
        }

        if (write.Operation.Guard is not { Token: var token })
        {
            return;
        }

        var keys = (write.Operation as BatchOperation)?.Keys ?? [write.Operation.Key];
        foreach (var shard in keys.Select(key => world.Ledger[key].Shard).Distinct())
        {
            var isOfLock = shard == world.Ledger.Lock.Shard;
            if (isOfLock ? token < Tokens[^1] : committed.Exists(one => one.Shard == shard && one.Token > token && one.At < write.BegunAt))
            {
                world.Violations.Report(NoFormerHolder, $"committed with token {token}, but shard {shard} has seen a greater one: {write}");
            }

            committed.Add((world.Events.Now, shard, token));
            world.Counts.HitIf(isOfLock, shard == decider ? TransactionEvent.LockShardDecided : TransactionEvent.LockShardPrepared);
        }
    }

    public void Refused(ClientWrite write)
    {
        world.Counts.Hit(TransactionEvent.FormerHolderRefused);
        if (write.Operation.Guard is not { } guard || guard.Token == Tokens[^1])
        {
            world.Violations.Report(NoFormerHolder, $"refused as stale, although there is no later holder: {write}");
        }
    }
}
