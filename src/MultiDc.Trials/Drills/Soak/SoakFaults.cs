namespace MultiDc.Trials.Drills.Soak;

/// <summary>Causes a cut, a kill and a rolling restart in turn.</summary>
internal sealed class SoakFaults(SoakOptions options, DrillStage stage, IReadOnlyList<DrillProcess> parts)
{
    /// <summary>This datacenter is only cut off. A restart would hide what its silos have leaked.</summary>
    public static string SparedOf(LocalSystem system) => system.FullDatacenters[0];

    /// <summary>Plays until it is over, or one round if the drill is brief. A fault that has begun is healed first.</summary>
    public async Task PlayAsync(CancellationToken over)
    {
        var system = stage.System;
        string[] victims = [.. system.Datacenters.Where(datacenter => datacenter != SparedOf(system))];
        Func<Task>[] round = system.NearestRoundTripMs.Count > 0 ? [CutAsync, KillAsync, RestartAsync] : [KillAsync, RestartAsync];
        for (var turn = 0; await PauseAsync(over) && !(stage.IsBrief && turn == round.Length); turn++)
        {
            await round[turn % round.Length]();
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
