namespace MultiDc.Trials.Drills.Gray;

/// <summary>Measures one fault, on one system or on both at the same time.</summary>
internal sealed class GrayCase(GrayFault fault, string[] stores, GrayGrains? grains, GrayWriters? writers, DrillStage stage)
{
    private const int ValueBytes = 1_024;
    private const int WarmUpWriters = 4;
    private const int WarmUpPuts = 32;

    private readonly DrillProcess[] parts = [.. stage.Observers.Values];
    private readonly string observer = stage.System.Datacenters.Last(name => name != fault.Victim);

    public async Task<GrayResult[]> RunAsync(GrayOptions options)
    {
        var leaders = new GrayLeaders(stage, observer);
        await stage.Observers[GrayFault.Leading].OrderAsync(new GatherLeadersOrder(DrillWorkload.Keyspace), stage.Stop);
        await Task.WhenAll(
            WarmUpAsync(options, leaders), grains?.StartCallsAsync() ?? Task.CompletedTask, writers?.PrepareAsync() ?? Task.CompletedTask);
        if (options.WarmUpSeconds > 0)
        {
            await Task.WhenAll(stage.WaitAsync(TimeSpan.FromSeconds(options.WarmUpSeconds)), CalmMachine.WaitAsync(stage));

            // A cold silo on a small machine can pause for long enough to be degraded, and would then give up its leaders before the fault.
            if (!await stage.Observers[observer].AskAsync(new AwaitRecoveredOrder(), stage.Stop))
            {
                stage.Tell("a silo is degraded before the fault begins, so the machine is probably too busy for this drill");
            }
        }

        await Task.WhenAll(stores.Select(leaders.GatherAsync));

        stage.Tell($"{fault.Name} for {fault.Seconds} s, on {string.Join(" and ", stores)}");
        var leasesBefore = grains?.CountLostLeases(except: fault.Victim) ?? 0;
        var seen = await new FaultInjector(fault, stage).DuringAsync(() => ObserveAsync(leaders));
        var stopping = stage.AskAllAsync(parts, static _ => new StopCallsOrder());
        await Task.WhenAll(stopping, grains?.StopCallsAsync() ?? Task.CompletedTask);

        var calls = await stopping;
        var ofGrains = grains?.Measure(seen.Window, fault.Victim, grains.CountLostLeases(except: fault.Victim) - leasesBefore);
        return [.. stores.Select(store => Measure(store, calls.SelectMany(part => part[store]), seen, ofGrains))];
    }

    /// <summary>Adds the check of the acknowledged puts to a result.</summary>
    public async Task<GrayResult> ReadBackAsync(GrayResult result)
    {
        DrillProcess[] all = writers is null ? parts : [.. parts, writers.Process];
        return result with { ReadBack = ReadBack.Sum(await stage.AskAllAsync(all, _ => new ReadBackOrder(result.System))) };
    }

    // The burst opens the sessions, and runs the code of the restarted silos for the first time.
    private async Task WarmUpAsync(GrayOptions options, GrayLeaders leaders)
    {
        await Task.WhenAll(stores.Select(leaders.GatherAsync));
        await StartCallsAsync(putRate: 0, options.GetRate, WarmUpWriters, WarmUpPuts);
        await stage.AskAllAsync(parts, static _ => new StopCallsOrder());
        await StartCallsAsync(options.PutRate, options.GetRate, closedLoops: 0, successes: 1);
    }

    private async Task StartCallsAsync(int putRate, int getRate, int closedLoops, int successes)
    {
        foreach (var store in stores)
        {
            var order = new StartCallsOrder(store, DrillWorkload.Keyspace, ValueBytes, putRate, getRate, closedLoops);
            await stage.OrderAllAsync(parts, _ => order);
        }

        await stage.UntilAsync("the puts before the fault did not succeed", async () =>
            (await stage.AskAllAsync(parts, static _ => new SuccessesOrder())).All(counts => counts.Min() >= successes));
    }

    private async Task<Observation> ObserveAsync(GrayLeaders leaders)
    {
        if (writers is not null)
        {
            await writers.StartAsync();
        }

        var from = stage.Now / 1e9;
        var lasting = stage.WaitAsync(TimeSpan.FromSeconds(fault.Seconds));
        double? namedAfter = null;
        if (fault.Kind == GrayKind.Kill)
        {
            grains?.Kill(fault.Victim!);
        }
        else if (fault.Victim is { } victim)
        {
            namedAfter = await stage.Observers[observer].AskAsync(new AwaitDegradedOrder(victim, fault.Seconds), stage.Stop);
        }

        await lasting;
        if (writers is not null)
        {
            await writers.StopAsync();
        }

        var places = await Task.WhenAll(stores.Select(leaders.MeasureAsync));
        return new(new(from, from + fault.Seconds), stores.Zip(places).ToDictionary(), namedAfter);
    }

    private GrayResult Measure(string store, IEnumerable<GrayCall> calls, Observation seen, GrainFigures? ofGrains)
    {
        var healthy = calls.Where(call => call.Caller != fault.Victim).ToLookup(static call => call.Kind);
        var result = new GrayResult(fault, store, seen.Window.Measure(healthy[GrayCall.Put]), seen.Window.Measure(healthy[GrayCall.Get]))
        {
            Leaders = seen.Leaders[store],
            Writers = writers?.Measure(store, seen.Window),
            Overload = writers?.MeasureOverload(store, seen.Window, [.. healthy[GrayCall.Put]]),
        };
        return store == MultiDcStore.Name ? result with { Grains = ofGrains, NamedAfterSeconds = seen.NamedAfterSeconds } : result;
    }

    private sealed record Observation(GrayWindow Window, Dictionary<string, LeaderFigures> Leaders, double? NamedAfterSeconds);
}
