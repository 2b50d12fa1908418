namespace MultiDc.Simulation.Backups;

/// <summary>The silos of one system: their clocks, their keys, and which of them writes backups.</summary>
internal sealed class Deployment(BackupWorld world, ModelSystem system)
{
    private readonly ReplicaClock[] machines = [new(world.Events, 0), new(world.Events, 0)];
    private readonly List<WriterProcess> started = [];
    private int writerMachine;

    public ModelSystem System => system;

    /// <summary>Null while no silo writes backups.</summary>
    public WriterProcess? Writer { get; private set; }

    /// <summary>The keys that a silo gets when it starts. The first one encrypts.</summary>
    public byte[] Keys { get; set; } = [0];

    /// <summary>The clock of the silo that writes, or wrote last.</summary>
    public ReplicaClock WriterClock => machines[writerMachine];

    public void StartWriter()
    {
        if (Writer is null)
        {
            writerMachine = world.Random.Next(machines.Length);
            Writer = new(world, system, WriterClock, Keys);
            started.Add(Writer);
        }
    }

    public void KillAll()
    {
        started.ForEach(static writer => writer.Kill());
        Writer = null;
    }

    /// <summary>Takes the lock from the writer, which may not notice that at once.</summary>
    public WriterProcess? TakeLock()
    {
        var former = Writer;
        Writer = null;
        return former;
    }
}
