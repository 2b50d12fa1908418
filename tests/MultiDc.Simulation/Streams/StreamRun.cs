using MultiDc.OrleansProviders.Shared;
using MultiDc.Simulation.Backups;
using MultiDc.Simulation.GlobalGrains;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Streams;

/// <summary>One seed: the product's streams run under faults. Then they must deliver all events, take new ones, and clean up.</summary>
internal sealed class StreamRun(StreamWorld world)
{
    private const int SmallBacklogBytes = 100;

    // Marks have a resolution of a minute, and each step of a chain may wait for a scan.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(8);

    private readonly StreamWorkload workload = new(world);
    private readonly StreamFaults faults = new(world);

    public static TransactionRunResult Go(ulong seed, TextWriter? log = null)
    {
        var world = new StreamWorld(seed, log);
        log?.WriteLine(world.Plan);
        OneThreadPool.Run(() => world.RunAsync(new StreamRun(world).RunAsync()));
        return new(seed, world.Violation, world.Now, world.Digest.Value, world.Counts) { World = "streams" };
    }

    private async Task RunAsync()
    {
        world.StartApplication();
        await DisturbAsync();
        if (world.Plan.IsCalm)
        {
            await DrainWithBacklogAsync();
            await new FairnessCheck(world, workload).RunAsync();
        }

        if (world.Plan.MaxBacklogBytes <= SmallBacklogBytes && world.Random.OneIn(3))
        {
            await OutlastAbsenceAsync();
        }

        world.Note("Healing");
        world.IsHealing = true;
        SetWallClocks(TimeSpan.Zero);
        await Task.Delay(StreamFaults.Aftermath, world.Clock);
        await RequireAsync("AllDelivered", FindUndelivered, world.Plan.WaitForAbsentSubscribers);

        var publishing = PublishAsync(world.Random.Pick(world.Processes), world.Random.Pick(world.Streams));
        world.Watch(publishing);
        await RequireAsync(
            "ProducersContinue", () => publishing.IsCompleted ? null : "a stream takes no events", world.Plan.WaitForAbsentSubscribers);
        await RequireAsync("AllDelivered", FindUndelivered, world.Plan.WaitForAbsentSubscribers);

        world.Note("CleaningUp");
        world.Processes.First(static one => one.Client is not null).Kill();
        SetWallClocks(TimeSpan.FromHours(2));
        await RequireAsync("CleanedUp", FindLeftover, removesAbandoned: true);
        foreach (var subscription in world.Subscriptions)
        {
            subscription.CheckForwarded();
        }
    }

    private async Task DisturbAsync()
    {
        var steps = world.Plan.Steps;
        if (!world.Plan.HasRestore)
        {
            await StepAsync(steps);
            return;
        }

        await StepAsync(world.Random.Next(steps / 2));
        var restore = faults.Backup();
        await StepAsync(steps / 3);
        await restore();
        await StepAsync(world.Random.PickOf(0, steps / 2));
    }

    // These publications exceed the limit of an absent subscriber.
    private async Task OutlastAbsenceAsync()
    {
        if (world.PickOrNull(world.Subscriptions.Where(static one => one.IsWanted)) is not { } absent)
        {
            return;
        }

        world.Note("LongAbsence", absent);
        absent.AbsentUntil = TimeSpan.MaxValue;
        for (var batches = 0; batches < 4; batches++)
        {
            world.Watch(workload.TryPublishAsync(world.Random.Pick(world.Processes), absent.Stream, 25));
            await Task.Delay(StreamFaults.Aftermath / 2, world.Clock);
        }

        absent.AbsentUntil = world.Now;
    }

    // No later publication activates the stream again.
    private async Task DrainWithBacklogAsync()
    {
        foreach (var subscription in world.Subscriptions)
        {
            subscription.SlowUntil = world.Now + TimeSpan.FromSeconds(5);
        }

        await StepAsync(4);
        faults.DrainOwner();
    }

    private async Task StepAsync(int steps)
    {
        for (var i = 0; i < steps; i++)
        {
            workload.Step();
            await Task.Delay(world.Random.Around(world.Random.OneIn(3) ? world.Plan.Latency : world.Plan.Pause), world.Clock);
            if (world.Random.OneIn(5))
            {
                faults.Inject();
            }
        }
    }

    // The first batch alone exceeds the smallest limit for a backlog, and abandoned subscriptions still exist.
    private async Task PublishAsync(StreamProcess process, StreamLedger stream)
    {
        for (var batches = 0; batches < 2; batches++)
        {
            while (!await workload.TryPublishAsync(process, stream, batches == 0 ? 3 : 1))
            {
                await process.Clock.SleepAsync(1_000, 2_000);
            }
        }
    }

    private async Task RequireAsync(string check, Func<string?> findProblem, bool removesAbandoned)
    {
        var limit = world.Now + Patience;
        while (findProblem() is { } problem)
        {
            if (world.Now > limit)
            {
                world.Report(check, $"long after the last fault, {problem}");
            }

            if (removesAbandoned)
            {
                workload.RemoveAbandoned();
            }

            await world.Clock.SleepAsync(1_000, 3_000);
        }
    }

    private void SetWallClocks(TimeSpan error) => world.Processes.ForEach(process => process.Clock.WallClockError = error);

    private string? FindUndelivered()
    {
        if (world.Subscriptions.FirstOrDefault(static one => one.IsWanted && !one.HasCaughtUp) is { } behind)
        {
            return $"{behind} is at {behind.Stored?.Cursor}, and {behind.Stream} at {behind.Stream.Last}";
        }

        var stuck = world.Streams.Select(static stream => stream.FindStuckInOutbox()).FirstOrDefault(static one => one is not null);
        return stuck is null ? null : $"{stuck} was committed to an outbox, but is not in its stream";
    }

    private string? FindLeftover()
    {
        if (world.Orleans.Owners.Values.FirstOrDefault(static one => one is ModelStream { HasClaim: true }) is { } active)
        {
            return $"{active} is still active";
        }

        var stored = world.Subscriptions.Where(static one => one.Stored is not null);
        if (stored.FirstOrDefault(static one => !one.IsWanted || (one.Subscriber.IsImplicit && !one.Stored!.IsAbsent)) is { } old)
        {
            return $"{old} is still stored";
        }

        string[] lasting = [StreamWorld.Keys.AllHeads, StreamWorld.Keys.AllParked];
        var keys = world.Scan(GrainWorld.Keys.AllStreams).Select(StoredValue.KeyOf);
        if (keys.FirstOrDefault(key => !Array.Exists(lasting, prefix => key.StartsWith(prefix, StringComparison.Ordinal))) is { } left)
        {
            return $"{left} is still stored";
        }

        var busy = world.Processes.Find(static one =>
            one is not { UnfinishedTasks: 0, Provider: { Incoming.Used: 0, Outgoing.Used: 0, Lags.IsEmpty: true } }
            || one.Provider.Replayed.Budget.Used + one.Provider.Delivering.Used != 0);
        return busy is null ? FindUndelivered() : $"{busy} still has tasks or buffered events";
    }
}
