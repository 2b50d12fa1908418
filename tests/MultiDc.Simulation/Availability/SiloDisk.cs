using MultiDc.Storage;

namespace MultiDc.Simulation.Availability;

/// <summary>A silo's disk, with the faults that slow it down. It shows the ledger what its replicas apply.</summary>
internal sealed class SiloDisk : IDiskWitness
{
    private static readonly DiskShape RocksDb = new(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(3), 0, TimeSpan.Zero);
    private static readonly DiskShape Postgres = new(TimeSpan.FromMilliseconds(3), TimeSpan.FromMilliseconds(8), 0, TimeSpan.Zero);

    private readonly AvailabilityWorld world;
    private long unflushedBytes;

    public SiloDisk(AvailabilityWorld world)
    {
        this.world = world;
        var isPostgres = world.Plan.Layout.HasPostgres;
        var timing = new DiskTiming(world.Events, world.Random, isPostgres ? Postgres : RocksDb) { AddedDelay = TakeDelay };
        Device = new(new("simulation", world.NextGuid()), timing, this) { CanBeReadAnywhere = !isPostgres, CanGoOnWhileWriting = true };
    }

    public SimulatedDisk Device { get; }

    public TimeSpan AddedDelay { get; set; }

    public double BytesPerSecond { get; set; } = double.PositiveInfinity;

    public void Writing(SimulatedStorage opening, ReplicaWrite write, LogImage before) =>
        unflushedBytes += write.Entries.Sum(static entry => (long)entry.Payload.Length);

    public void Applied(SimulatedStorage opening, StateTable state)
    {
        if (world.TracksPuts)
        {
            world.Ledger.NoteApplied(world.Replicas[opening.Replica.Value].Address.Shard, opening.Image.Accepted, state.Applied);
        }
    }

    public void Installed(SimulatedStorage opening, SnapshotMetadata snapshot, StateTable state) =>
        world.Note("SnapshotInstalled", opening.Replica);

    public void Compacted(SimulatedStorage opening, SnapshotMetadata to) => world.Note("LogCompacted", opening.Replica);

    public void Flushed(SimulatedDisk disk, int writes) => world.Digest.Add(DigestTag.Flush, (ulong)writes);

    private TimeSpan TakeDelay()
    {
        var writing = TimeSpan.FromSeconds(unflushedBytes / BytesPerSecond);
        unflushedBytes = 0;
        return AddedDelay + writing;
    }
}
