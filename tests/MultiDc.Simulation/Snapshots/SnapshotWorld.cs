using MultiDc.Simulation.Splits;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Snapshots;

/// <summary>The world of splits, with most keys under one prefix, and a record of every state that its shards have had.</summary>
internal sealed class SnapshotWorld : SplitWorld
{
    public SnapshotWorld(RunRandom random, TextWriter? log, bool splitsAgain)
        : base(random, log, splitsAgain, stem: "k/")
    {
        States = new(this);
        Scans = new(this);
    }

    public StateLedger States { get; }

    public ScanLedger Scans { get; }

    public override void NoteState(ShardReplica replica, LogImage? log, StateTable state)
    {
        base.NoteState(replica, log, state);
        States.Note(replica.Shard, state);
    }
}
