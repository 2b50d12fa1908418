using MultiDc.Client;

namespace MultiDc.Simulation.Streams;

/// <summary>A calm run has only the faults before <see cref="Kill"/>.</summary>
internal enum StreamFault
{
    Drain,
    Deactivation,
    AbsentConsumer,
    SlowConsumer,
    OutageInHandler,
    WrongClock,
    Kill,
    Pause,
    Eviction,
    EvictionAtCommit,
    CutAtCommit,
    Partition,
    CutFromSilos,
    LossyCalls,
    LossyStore,
    SlowStore,
    StoreOutage,
    RejectedWrites,
}

/// <summary>Injects the kinds of faults that a seed has drawn. All but wrong clocks end automatically.</summary>
internal sealed class StreamFaults(StreamWorld world)
{
    /// <summary>After this time, a fault has ended, and the messages that it has delayed have arrived.</summary>
    public static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(20);

    private const int YearInSeconds = 365 * 24 * 3_600;

    private readonly StreamFault[] kinds =
    [
        .. Enum.GetValues<StreamFault>().Where(kind => kind switch
        {
            StreamFault.Drain => true,
            StreamFault.WrongClock => world.Plan.HasWrongClocks,
            _ => (kind < StreamFault.Kill || !world.Plan.IsCalm) && world.Random.OneIn(2),
        }),
    ];

    public void Inject()
    {
        var kind = world.Random.Pick(kinds);
        var process = world.Random.OneIn(2) ? PickOwner() : world.Random.Pick(world.Processes);
        var subscription = world.PickOrNull(world.Subscriptions.Where(static one => one.IsWanted));
        var duration = world.Random.BetweenMilliseconds(200, world.Random.PickOf(3_000, 10_000));
        var until = world.Now + duration;
        world.Note($"{kind}", process, until);
        switch (kind)
        {
            case StreamFault.Drain:
                Drain(process, duration);
                break;
            case StreamFault.Deactivation:
                world.PickOrNull(world.Orleans.Owners.Values)?.Deactivate("Orleans needs memory");
                break;
            case StreamFault.AbsentConsumer:
                subscription?.AbsentUntil = until;
                break;
            case StreamFault.SlowConsumer:
                subscription?.SlowUntil = until;
                break;
            case StreamFault.OutageInHandler:
                subscription?.OutageUntil = until;
                break;
            case StreamFault.WrongClock:
                process.Clock.WallClockError = TimeSpan.FromSeconds(world.Random.PickOf(-YearInSeconds, -90, 5, 90, YearInSeconds));
                break;
            case StreamFault.Kill:
                process.Kill();
                new StreamProcess(world, isSilo: process.Client is null).Start();
                break;
            case StreamFault.Pause:
                process.Clock.PausedUntil = until;
                break;
            case StreamFault.Eviction:
                world.Orleans.EndLease(process);
                break;
            case StreamFault.EvictionAtCommit:
                AtNextCommit(process, until, () => world.Orleans.EndLease(process));
                break;
            case StreamFault.CutAtCommit:
                // The answer still arrives, and the requests that follow it are delayed or lost.
                AtNextCommit(process, until, () => world.Events.After(TimeSpan.Zero, () => CutBriefly(process)));
                break;
            case StreamFault.Partition:
                process.Network.CutUntil = process.Store.CutUntil = until;
                break;
            case StreamFault.CutFromSilos:
                process.Network.CutUntil = until;
                break;
            case StreamFault.LossyCalls:
                process.Network.LossyUntil = until;
                break;
            case StreamFault.LossyStore:
                world.Processes.ForEach(one => one.Store.LossyUntil = until);
                break;
            case StreamFault.SlowStore:
                process.Store.SlowUntil = until;
                break;
            case StreamFault.StoreOutage:
                world.Processes.ForEach(one => one.Store.CutUntil = until);
                break;
            case StreamFault.RejectedWrites:
                world.Processes.ForEach(one => one.Store.RejectsWritesUntil = world.Now + (duration / 5));
                break;
        }
    }

    public void DrainOwner() => Drain(PickOwner(), Aftermath / 2);

    /// <summary>Takes a backup of one moment. The result stops the application, restores that backup, and starts it again.</summary>
    public Func<Task> Backup()
    {
        world.Note("Backup");
        var entries = world.Store.Scan(KeyInterval.All);
        var ledgers = Array.ConvertAll(world.Streams, static stream => stream.Backup());
        return async () =>
        {
            world.Processes.ToList().ForEach(static process => process.Kill());
            await Task.Delay(Aftermath, world.Clock);
            world.Note("Restore");
            world.Store.Restore(entries);
            Array.ForEach(ledgers, static restore => restore());
            world.StartApplication();
        };
    }

    private StreamProcess PickOwner() =>
        world.PickOrNull(world.Orleans.Owners.Values.Where(static one => one is ModelStream { Silo.Clock.IsKilled: false }))?.Silo
        ?? world.Processes[0];

    private void CutBriefly(StreamProcess process) => process.Store.CutUntil = world.Now + world.Plan.Latency;

    private void AtNextCommit(StreamProcess process, TimeSpan until, Action fault)
    {
        var isArmed = true;
        process.Store.Committed += _ =>
        {
            if (isArmed && world.Now < until)
            {
                isArmed = false;
                fault();
            }
        };
    }

    private void Drain(StreamProcess silo, TimeSpan duration)
    {
        // One of the three silos must remain.
        if (silo.IsDrained || world.Processes.Count(static one => one.IsDrained) == 2)
        {
            return;
        }

        silo.IsDrained = true;
        world.Orleans.ChangeSituation();
        world.Orleans.DeactivateAll(silo, withinMilliseconds: 1_000);
        world.Events.After(duration, () =>
        {
            silo.IsDrained = false;
            world.Orleans.ChangeSituation();
        });
    }
}
