namespace MultiDc.Trials.Drills.Soak;

/// <summary>A step of a datacenter's wall clock, which was then corrected.</summary>
/// <param name="Datacenter">The datacenter.</param>
/// <param name="OffsetSeconds">Positive if the clock was ahead.</param>
/// <param name="Successes">How often the work of all clients succeeded while the clock was wrong.</param>
internal sealed record ClockStep(string Datacenter, int OffsetSeconds, long Successes);

/// <summary>Causes a cut, a kill, a rolling restart and two clock steps in turn.</summary>
internal sealed class SoakFaults(SoakOptions options, DrillStage stage, IReadOnlyList<DrillProcess> parts)
{
    private const int HourSeconds = 3600;

    private readonly List<ClockStep> clockSteps = [];

    public IReadOnlyList<ClockStep> ClockSteps => clockSteps;

    /// <summary>The silos of this datacenter are never restarted, because that would hide what they have leaked.</summary>
    public static string SparedOf(LocalSystem system) => system.FullDatacenters[0];

    /// <summary>Plays until it is over, or one round if the drill is brief. A fault that has begun is healed first.</summary>
    public async Task PlayAsync(CancellationToken over)
    {
        var system = stage.System;
        string[] victims = [.. system.Datacenters.Where(datacenter => datacenter != SparedOf(system))];
        List<Func<Task>> round = system.NearestRoundTripMs.Count > 0 ? [CutAsync, KillAsync] : [KillAsync];

        // A brief round gets enough restarts from its clock steps.
        if (!(stage.IsBrief && system.CanStepClocks))
        {
            round.Add(RestartAsync);
        }

        if (system.CanStepClocks)
        {
            round.Add(() => StepClockAsync(HourSeconds));
            round.Add(() => StepClockAsync(-HourSeconds));
        }

        for (var turn = 0; await PauseAsync(over) && !(stage.IsBrief && turn == round.Count); turn++)
        {
            await round[turn % round.Count]();
            await stage.UntilWholeAsync();
        }

        async Task CutAsync()
        {
            var view = await stage.UntilWholeAsync();
            var victim = view.Leading(system.FullDatacenters);
            await stage.CutOffAsync(victim, view.LedBy(victim), options.FaultLength);
        }

        async Task KillAsync()
        {
            var view = await stage.UntilWholeAsync();
            var victim = view.Leading(victims);
            await stage.KillDatacenterAsync(victim, view.LedBy(victim), options.FaultLength);
        }

        async Task RestartAsync()
        {
            var silos = victims.SelectMany(datacenter => system.Silos[datacenter].Select(silo => (datacenter, silo)));
            foreach (var (datacenter, silo) in silos.Take(stage.IsBrief ? 1 : int.MaxValue).TakeWhile(_ => !over.IsCancellationRequested))
            {
                await DrillScenarios.RestartAsync(stage, datacenter, silo);
            }
        }
    }

    private async Task StepClockAsync(int seconds)
    {
        // Each of the three datacenters gets both directions within three rounds. The first step hits one whose silos may restart.
        string[] datacenters = [.. stage.System.Datacenters.Reverse()];
        var datacenter = datacenters[(clockSteps.Count + 1) % datacenters.Length];
        var silo = stage.System.Silos[datacenter][0];
        var restarts = seconds > 0 && datacenter != SparedOf(stage.System);
        var successesBefore = 0L;
        await stage.FaultAsync(
            $"the clock of {datacenter} is an hour {(seconds > 0 ? "ahead" : "behind")}", datacenter, [], StepAsync, options.FaultLength,
            CorrectAsync);
        if (restarts)
        {
            // The silo now seems to start before its predecessor did.
            await DrillScenarios.RestartAsync(stage, datacenter, silo);
        }

        async Task StepAsync()
        {
            await stage.DoAsync("clock", datacenter, $"{seconds}");
            successesBefore = (await CountSuccessesAsync()).Sum();
            if (restarts)
            {
                // The restart would hide any harm that the step has done to the running silo.
                await stage.UntilGrownAsync(1, CountSuccessesAsync);
                await DrillScenarios.RestartAsync(stage, datacenter, silo);
            }
        }

        async Task CorrectAsync()
        {
            // A wrong clock is no outage: all replicas and each kind of work in each datacenter must run despite it.
            await stage.UntilWholeAsync();
            await stage.UntilGrownAsync(1, CountSuccessesAsync);
            clockSteps.Add(new(datacenter, seconds, (await CountSuccessesAsync()).Sum() - successesBefore));
            await stage.DoAsync("clock", datacenter, "0");
        }
    }

    private async Task<long[]> CountSuccessesAsync() =>
        [.. (await stage.AskAllAsync(parts, static _ => new SuccessesOrder())).SelectMany(static own => own)];

    // Most of the time is without a fault, so that a backlog does not lift a floor.
    private async Task<bool> PauseAsync(CancellationToken over)
    {
        var pause = TimeSpan.FromSeconds(Math.Max(10, 3 * options.FaultLength.TotalSeconds));
        try
        {
            await stage.LetWorkAsync(pause, 1, parts).WaitAsync(over);
            return !over.IsCancellationRequested;
        }
        catch (OperationCanceledException) when (over.IsCancellationRequested)
        {
            return false;
        }
    }
}
