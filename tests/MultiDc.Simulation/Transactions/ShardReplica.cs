using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Simulation.Transactions;

/// <summary>A replica and its machine. Its processes come and go. It tells the ledger and the faults what its disk sees.</summary>
internal sealed class ShardReplica : IDiskWitness
{
    private readonly ShardWorld world;

    public ShardReplica(ShardWorld world, int endpoint)
    {
        (this.world, Endpoint) = (world, endpoint);
        var plan = world.Plan;
        Clock = new(world.Events, world.Random.Next(-1, 2) * plan.MaxDriftPpm);
        Disk = new(new("simulation", new Guid(endpoint + 1, 0, 0, new byte[8])), new(world.Events, world.Random, plan.Disk), this)
        {
            CanBeReadAnywhere = plan.StoresCanBeReadAnywhere,
        };
    }

    public int Endpoint { get; }

    public int Shard => Endpoint / TransactionRunPlan.Datacenters;

    public DatacenterId Datacenter => ShardWorld.Places[Endpoint % TransactionRunPlan.Datacenters];

    public ReplicaId Id => GroupMembers.IdOf(Datacenter);

    public ReplicaClock Clock { get; }

    public SimulatedDisk Disk { get; }

    /// <summary>Null while it is down.</summary>
    public ShardProcess? Process { get; private set; }

    public void Start() => Process = new(world, this);

    /// <summary>The process ends in the middle of its turn, and the power goes.</summary>
    public void Crash()
    {
        Process!.Kill();
        Process = null;
        world.Events.After(TimeSpan.Zero, () => Disk.LosePower(world.Random.Next(Disk.PendingCount + 1), world.Random.OneIn(2)));
    }

    public void Writing(SimulatedStorage opening, ReplicaWrite write, LogImage before)
    {
        foreach (var entry in write.Entries)
        {
            switch (Process is { IsLeader: true } && entry.Kind == EntryKind.Command ? KeyValueCommandCodec.Decode(entry.Payload) : null)
            {
                case WriteCommand { Operation: DecideOperation { Participants: [var participant, ..] } }:
                    world.Faults.Reached(ProtocolStep.DecideProposed, Shard, participant);
                    break;
                case ForgetDecisionsCommand:
                    world.Faults.Reached(ProtocolStep.ForgetProposed, Shard);
                    break;
            }
        }
    }

    public void Applied(SimulatedStorage opening, StateTable state) => world.NoteState(this, opening.Image.Accepted, state);

    public void Installed(SimulatedStorage opening, SnapshotMetadata snapshot, StateTable state)
    {
        world.NoteState(this, null, state);
        var rows = Enumerable.Range(0, state.Count).Select(at => state[at].Key).ToArray();
        world.Counts.HitIf(rows.Any(static row => StateRows.IsIntentRow(row.Span)), TransactionEvent.SnapshotWithIntent);
        world.Counts.HitIf(rows.Any(static row => StateRows.IsDecisionRow(row.Span)), TransactionEvent.SnapshotWithDecision);
    }

    public void Compacted(SimulatedStorage opening, SnapshotMetadata to) =>
        world.Conversation.Tell($"{this} compacts its log to {to.LastIncluded}");

    public void Flushed(SimulatedDisk disk, int writes) => world.Digest.Add(DigestTag.Flush, (ulong)writes);

    public override string ToString() => $"{Shard}-{Datacenter}";
}
