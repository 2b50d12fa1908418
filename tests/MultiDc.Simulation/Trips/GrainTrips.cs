using MultiDc.Simulation.GlobalGrains;

namespace MultiDc.Simulation.Trips;

/// <summary>Calls of global grains in two clusters. The second grain has its home in the far one.</summary>
internal sealed class GrainTrips(TextWriter output)
{
    private static readonly GrainRunPlan Plan = new()
    {
        Silos = [2, 2],
        Faults = [],
        Homes = Homes.Agreed,
        HasVersions = false,
        HasDrains = false,
        HasSwitches = false,
        HasMigrations = false,
        MonitoringClusters = 2,
        Latency = TripsCommand.Latency,
    };

    private readonly GrainWorld world = new(1, null, Plan) { FixedLatency = TripsCommand.Latency };

    public Measurement Start() => new(world, RunAsync());

    private async Task RunAsync()
    {
        foreach (var cluster in world.Clusters)
        {
            cluster.StartSilo(0);
            cluster.StartSilo(0);
        }

        await Task.Delay(TimeSpan.FromSeconds(20), world.Clock);
        var near = world.Clusters[0].Members[0];
        var far = world.Clusters[1].Members[0];
        var homeless = GrainWorld.Grains[0];

        await MeasureAsync("First call to a new grain", near, homeless, GrainMethod.Read);
        await MeasureAsync("Warm local call", near, homeless, GrainMethod.Read);
        await MeasureAsync("State write", near, homeless, GrainMethod.Write);
        await MeasureAsync("A silo's first call to an active remote grain", far, homeless, GrainMethod.Read);
        await MeasureAsync("Warm remote call", far, homeless, GrainMethod.Read);
        await near.CallAsync(new(world.NextNumber(), homeless, GrainMethod.Deactivate));
        await Task.Delay(TimeSpan.FromSeconds(20), world.Clock);
        await MeasureAsync("First call to a stored grain", near, homeless, GrainMethod.Read);
        await MeasureAsync("First call that writes", near, GrainWorld.Grains[2], GrainMethod.Write);
        await MeasureAsync("First call with a remote home", near, GrainWorld.Grains[1], GrainMethod.Read);
        await MeasureAsync("Second call with a remote home", near, GrainWorld.Grains[1], GrainMethod.Read);
        await MeasureAsync("First cached read of a remote grain", near, GrainWorld.Grains[1], GrainMethod.CachedRead);
        await MeasureAsync("Repeated read of a remote grain", near, GrainWorld.Grains[1], GrainMethod.CachedRead);
        await Task.Delay(TimeSpan.FromSeconds(5), world.Clock);
        await MeasureAsync("Repeated read after the first permit has ended", near, GrainWorld.Grains[1], GrainMethod.CachedRead);
    }

    private async Task MeasureAsync(string operation, ModelSilo caller, GrainId grain, GrainMethod method)
    {
        var start = world.Now;
        await caller.CallAsync(new(world.NextNumber(), grain, method));
        TripsCommand.Print(output, operation, world.Now - start);
    }
}
