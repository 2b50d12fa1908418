using MultiDc.Ring;

namespace MultiDc.Simulation.Transactions;

/// <summary>One keyspace of three shards, and the ledger that checks it.</summary>
internal sealed class TransactionWorld : ShardWorld
{
    public TransactionWorld(RunRandom random, TextWriter? log)
        : base(random, log, TransactionRunPlan.Shards) => Ledger = new(this);

    public KeyspaceDescriptor Keyspace { get; } =
        KeyspaceDescriptor.OfRanges("kv", ["b"u8.ToArray(), "c"u8.ToArray()], [.. Places]) with { HasTransactions = true };

    public Ledger Ledger { get; }

    public override (KeyspaceDescriptor Group, int Number) Locate(int shard) => (Keyspace, shard);

    public override void NoteState(ShardReplica replica, LogImage? log, StateTable state)
    {
        if (log is null)
        {
            Ledger.Shards[replica.Shard].Compare(replica, state);
        }
        else
        {
            Ledger.Shards[replica.Shard].Applied(replica, log, state);
        }
    }
}
