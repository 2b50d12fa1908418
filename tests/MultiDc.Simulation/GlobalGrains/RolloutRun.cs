namespace MultiDc.Simulation.GlobalGrains;

/// <summary>What a deployment does with the type <see cref="RolloutRun.Type"/>.</summary>
internal enum Rollout
{
    ToGlobal,
    ToClusterGrain,
}

/// <summary>Replaces the silos, one after the other, with a version that differs in whether one type is global.</summary>
internal sealed class RolloutRun(GrainWorld world, Rollout rollout)
{
    public const string Type = "stock";

    public async Task RunAsync()
    {
        await world.Clock.SleepAsync(2_000, 5_000);
        world.Note($"{rollout}");
        foreach (var cluster in world.Clusters)
        {
            cluster.HasCopies = rollout == Rollout.ToClusterGrain;
            while (cluster.Members.FirstOrDefault(one => one.HasCopies != cluster.HasCopies) is { } outdated)
            {
                await new GrainFaults(world).ReplaceAsync(outdated, GrainFault.Stop);
                await world.Clock.SleepAsync(1, 4_000);
            }
        }

        // No order is needed for this.
        while (world.Store.Settings.OffUntilAgreed is not [])
        {
            await world.Clock.SleepAsync(100, 200);
        }
    }
}
