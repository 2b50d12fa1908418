using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.CodeGeneration;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>Calls from outside of grains, in all silos.</summary>
internal sealed class GrainWorkload(GrainWorld world)
{
    private static readonly GrainId ClusterGrain = GrainId.Create("management", "0");

    private readonly List<Task> calls = [];

    public static ModelRequest NewRequest(GrainWorld world, GrainId target, GrainMethod method)
    {
        if (world.Random.OneIn(5))
        {
            return new TransactionalRequest(world.NextNumber(), target, method);
        }

        var request = new ModelRequest(world.NextNumber(), target, method);
        request.AddInvokeMethodOptions(world.Random.OneIn(5) ? InvokeMethodOptions.OneWay : InvokeMethodOptions.None);
        return request;
    }

    public async Task RunAsync()
    {
        while (world.Now < world.Plan.Length)
        {
            // Calls come in bursts, so that they race for one grain.
            var grain = world.Random.Pick(GrainWorld.Grains);
            for (var left = world.Random.Next(1, 5); left > 0 && world.PickSilo() is { } silo; left--)
            {
                var request = NewRequest(world, grain, NextMethod());
                silo.Clock.Post(4 * world.NextLatency(), () => calls.Add(silo.CallAsync(request)));
            }

            if (world.Random.OneIn(50) && world.PickSilo() is { } confused)
            {
                confused.Clock.Post(TimeSpan.Zero, () => world.Watch(RelayToClusterGrainAsync(confused)));
            }

            await world.Clock.SleepAsync(100, 700);
        }

        // The calls of a killed silo never end.
        if (world.Plan.IsCalm)
        {
            await Task.WhenAll(calls).FailureAsync();
        }
    }

    /// <summary>Ends when each silo has written to the grain.</summary>
    public async Task WriteFromAllSilosAsync(GrainId grain)
    {
        foreach (var silo in world.Clusters.SelectMany(static cluster => cluster.Members))
        {
            while (await silo.CallAsync(new(world.NextNumber(), grain, GrainMethod.Write)).FailureAsync() is not null)
            {
                await silo.Clock.SleepAsync(100, 500);
            }
        }
    }

    private GrainMethod NextMethod() => world.Random.Next(16) switch
    {
        < 3 => GrainMethod.Write,
        < 6 => GrainMethod.Buffer,
        < 8 => GrainMethod.CallOther,
        < 10 => GrainMethod.Deactivate,
        10 when world.Plan.HasMigrations => GrainMethod.Migrate,
        11 when !world.Plan.IsCalm => GrainMethod.CallSelf,
        12 when !world.Plan.IsCalm => GrainMethod.CallWithoutRelay,
        _ => GrainMethod.Read,
    };

    private async Task RelayToClusterGrainAsync(ModelSilo silo)
    {
        if (silo.Get<ApplicationWatch>().View.Silos.Values.FirstOrDefault(one => one.Cluster != silo.Cluster.Name) is { } peer)
        {
            world.Note("WrongTarget", silo);
            var request = new ModelRequest(world.NextNumber(), ClusterGrain, GrainMethod.Read);
            var call = new RelayedCall { Target = ClusterGrain, Request = request }.Begin(world.Plan.CallTimeout, silo.Clock, default);
            await silo.Get<IRelayLinks>().SendAsync(peer, FrameKind.Call, call).FailureAsync();
        }
    }
}
