namespace MultiDc.Simulation.Deadlines;

internal enum DeadlineFault
{
    Kill,
    Pause,
    Partition,
    BadLinks,
    RejectedWrites,
    ClockStep,
    Drain,
}

/// <summary>Injects faults, each of which ends within <see cref="Aftermath"/>.</summary>
internal sealed class DeadlineFaults(DeadlineWorld world)
{
    public static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(25);

    public void Inject()
    {
        if (world.Silos is [])
        {
            return;
        }

        var fault = world.Random.Pick(Enum.GetValues<DeadlineFault>());
        var silo = world.Random.Pick(world.Silos);
        var length = world.Random.BetweenMilliseconds(500, 20_000);
        var until = world.Now + length;
        world.Note($"{fault}", silo, length);
        switch (fault)
        {
            case DeadlineFault.Kill:
                Restart(silo, length);
                break;
            case DeadlineFault.Pause:
                silo.Clock.PausedUntil = until;
                break;
            case DeadlineFault.Partition:
                world.Silos.FindAll(one => one.Cluster == silo.Cluster).ForEach(one => one.Store.CutUntil = one.Network.CutUntil = until);
                break;
            case DeadlineFault.BadLinks:
                world.Silos.ForEach(one => one.Store.SlowUntil = one.Store.LossyUntil = one.Network.LossyUntil = until);
                break;
            case DeadlineFault.RejectedWrites:
                world.Silos.ForEach(one => one.Store.RejectsWritesUntil = world.Now + (length / 8));
                break;
            case DeadlineFault.ClockStep:
                silo.Clock.WallClockError = world.Random.BetweenMilliseconds(0, 200_000) - TimeSpan.FromSeconds(100);
                world.Events.After(length, () => silo.Clock.WallClockError = TimeSpan.Zero);
                break;
            default:
                world.Drain(silo.Cluster);
                world.Events.After(length, () =>
                {
                    world.Drained.Remove(silo.Cluster);
                    world.Publish();
                });
                break;
        }
    }

    public void Restart(DeadlineSilo silo, TimeSpan after)
    {
        silo.Kill();
        world.Events.After(after, () => _ = new DeadlineSilo(world, silo.Cluster));
    }

    /// <summary>No silo starts or stops, so only the scans can notice it.</summary>
    public void Split()
    {
        world.Note("Split");
        world.Keyspace = world.Keyspace with { ShardCount = world.Keyspace.ShardCount * 2 };
    }

    public async Task StopAllAsync(TimeSpan length)
    {
        world.Note("LongStop");
        await Task.Delay(Aftermath, world.Clock);
        world.Silos.ToList().ForEach(silo => Restart(silo, length));
        await Task.Delay(length + TimeSpan.FromSeconds(1), world.Clock);
    }
}
