using MultiDc.OrleansProviders.Shared;
using MultiDc.Simulation.Backups;
using MultiDc.Simulation.GlobalGrains;
using MultiDc.Simulation.Transactions;

namespace MultiDc.Simulation.Deadlines;

/// <summary>
/// One seed: grains set and cancel deadlines under faults, through a split and a stop of ten minutes. Then none may be lost, new ones must
/// be punctual, and idle silos must do no work.
/// </summary>
internal sealed class DeadlineRun(DeadlineWorld world)
{
    private const int Steps = 80;
    private const int Grains = 12;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(8);

    private readonly DeadlineFaults faults = new(world);

    private DeadlineLedger Ledger => world.Ledger;

    private RunRandom Random => world.Random;

    public static TransactionRunResult Go(ulong seed, TextWriter? log = null)
    {
        var world = new DeadlineWorld(seed, log);
        OneThreadPool.Run(() => world.RunAsync(new DeadlineRun(world).RunAsync()));
        return new(seed, world.Violation, world.Now, world.Digest.Value, world.Counts) { World = "deadlines" };
    }

    private static GrainId GrainOf(object key) => GrainId.Create(DeadlineWorld.Type, $"{key}");

    private async Task RunAsync()
    {
        foreach (var cluster in DeadlineWorld.Clusters.Concat(DeadlineWorld.Clusters.Take(Random.Next(3))))
        {
            _ = new DeadlineSilo(world, cluster);
        }

        await DisturbAsync();
        await faults.StopAllAsync(TimeSpan.FromMinutes(10));
        await DisturbAsync();
        faults.Split();
        await DisturbAsync();
        await Task.Delay(2 * DeadlineFaults.Aftermath, world.Clock);
        await RequireAllHandledAsync();

        await CheckPunctualityAsync();
        await CheckTakeoverAsync();
        await CheckStuckReplicasAsync();
        await CheckIdleAsync();
    }

    private async Task DisturbAsync()
    {
        for (var step = 0; step < Steps; step++)
        {
            Step();
            await Task.Delay(Random.Around(TimeSpan.FromMilliseconds(Random.PickOf(20, 1_500))), world.Clock);
            if (Random.OneIn(10))
            {
                faults.Inject();
            }
        }
    }

    private void Step()
    {
        var (grain, name) = (GrainOf(Random.Next(Grains)), $"n{Random.Next(6)}");
        if (Random.OneIn(8))
        {
            Send(Ledger.NewCancellation(grain, name));
            return;
        }

        var delay = Random.BetweenMilliseconds(0, Random.PickOf(3_000, 20_000, 150_000));
        var request = Ledger.NewDeadline(grain, name, delay, Random.Pick(Enum.GetValues<Style>()), hangs: Random.OneIn(4));
        request.FailsUntil = Random.OneIn(8) ? world.Now + delay + Random.BetweenMilliseconds(0, 90_000) : TimeSpan.Zero;
        Send(request);
        if (Random.OneIn(4))
        {
            world.Watch(TryCallAsync(grain, static owner => owner.TouchAsync()));
        }

        // These aim at the moment at which the grain checks the deadline.
        var aim = delay + (world.NextLatency() * Random.Next(-2, 5));
        if (aim > TimeSpan.Zero && Random.OneIn(3))
        {
            world.Events.After(aim, () => Interfere(grain, name));
        }
    }

    private void Interfere(GrainId grain, string name)
    {
        if (world.OwnerOf(grain) is { } owner && Random.OneIn(8))
        {
            world.Note("PausedAtDeadline", owner.Silo);
            owner.Silo.Clock.PausedUntil = world.Now + (2 * DeadlineWorld.LeaseTime);
            world.Events.After(DeadlineWorld.LeaseTime + TimeSpan.FromSeconds(1), () => Send(Ledger.NewCancellation(grain, name)));
        }
        else
        {
            Send(Ledger.NewCancellation(grain, name));
        }
    }

    private void Send(Request request) => world.Watch(TryCallAsync(request.Grain, owner => owner.ChangeAsync(request)));

    private async Task TryCallAsync(GrainId grain, Func<ModelOrder, Task<bool>> call)
    {
        if (world.Silos is not [] && await world.CallAsync(Random.Pick(world.Silos), grain, call).FailureAsync() is not null)
        {
            world.Note("CallFailed", grain);
        }
    }

    private async Task<Request> SetAsync(object key, TimeSpan delay, DeadlineSilo? caller = null, bool hangs = false)
    {
        var request = Ledger.NewDeadline(GrainOf(key), "calm", delay, Style.Done, hangs);
        await world.CallAsync(caller ?? Random.Pick(world.Silos), request.Grain, owner => owner.ChangeAsync(request));
        return request;
    }

    // Handlers that throw or hang are due before the others, and outnumber the slots of a silo.
    private async Task CheckPunctualityAsync()
    {
        var silo = Random.Pick(world.Silos);
        var failing = await Task.WhenAll(Enumerable.Range(0, 8).Select(i => SetAsync($"bad{i}", TimeSpan.FromSeconds(2), silo, i < 5)));
        Array.ForEach(failing, static one => one.FailsUntil = TimeSpan.MaxValue);
        double[] seconds = [7, Random.Next(8, 60), Random.Next(60, 90), Random.Next(90, 130)];
        var timely = await Task.WhenAll(seconds.Select((one, i) => SetAsync($"good{i}", TimeSpan.FromSeconds(one), silo)));

        await Task.Delay(TimeSpan.FromSeconds(135), world.Clock);
        Array.ForEach(timely, one => RequireBegun(one, "Punctual", TimeSpan.FromSeconds(3)));
        Array.ForEach(failing, static one => one.FailsUntil = TimeSpan.Zero);
        await RequireAllHandledAsync();
    }

    private async Task CheckTakeoverAsync()
    {
        var silo = Random.Pick(world.Silos);
        var request = await SetAsync("orphan", TimeSpan.FromSeconds(1), silo);
        world.Silos.FindAll(one => one.Cluster == silo.Cluster).ForEach(one => faults.Restart(one, DeadlineFaults.Aftermath));

        await Task.Delay(DeadlineFaults.Aftermath + TimeSpan.FromSeconds(5), world.Clock);
        RequireBegun(request, "PromptTakeover", DeadlineWorld.LeaseTime + TimeSpan.FromSeconds(2));
    }

    private async Task CheckStuckReplicasAsync()
    {
        world.StuckReplicas[Random.Pick(DeadlineWorld.Clusters)] = world.Now;
        await Task.WhenAll(Enumerable.Range(0, 6).Select(i => SetAsync($"unseen{i}", TimeSpan.FromSeconds(65))));
        await RequireAllHandledAsync();
        world.StuckReplicas.Clear();
    }

    private async Task CheckIdleAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, 6).Select(i => SetAsync($"distant{i}", TimeSpan.FromDays(7))));
        await Task.Delay(TimeSpan.FromSeconds(90), world.Clock);
        world.Work = 0;
        await Task.Delay(TimeSpan.FromSeconds(90), world.Clock);
        if (world.Work > 0)
        {
            world.Report("IdleIsLocal", $"idle silos have sent {world.Work} requests to other datacenters, or read as many marks");
        }
    }

    private void RequireBegun(Request request, string check, TimeSpan within)
    {
        if (request.BeganAt is not { } time || time > request.Time + within)
        {
            world.Report(check, $"{request} has not begun within {within}, but at {request.BeganAt:HH:mm:ss.fff}");
        }
    }

    private async Task RequireAllHandledAsync()
    {
        var limit = world.Now + Patience;
        while (world.Now < limit && (Ledger.FindOpen() is not null || FindLeftover() is not null))
        {
            await Task.Delay(TimeSpan.FromSeconds(5), world.Clock);
        }

        Ledger.CheckStates();
        if (Ledger.FindOpen() is { } lost)
        {
            world.Report("NoneLost", $"long after the last fault, the stored state still waits for {lost}");
        }

        if (FindLeftover() is { } left)
        {
            world.Report("CleanedUp", $"{left} is still stored");
        }
    }

    private string? FindLeftover() => new[] { GrainWorld.Keys.AllDeadlines, GrainWorld.Keys.AllDue }
        .SelectMany(prefix => world.Store.Scan(Client.KeyInterval.OfPrefix(prefix))).Select(StoredValue.KeyOf).FirstOrDefault();
}
