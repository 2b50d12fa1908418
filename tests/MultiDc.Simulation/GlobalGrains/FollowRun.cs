namespace MultiDc.Simulation.GlobalGrains;

/// <summary>Calls grains of the first cluster from the second. Without faults, it checks which grains move, and when.</summary>
internal sealed class FollowRun(GrainWorld world)
{
    private static readonly TimeSpan MoveLimit = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Rest = TimeSpan.FromMinutes(5);

    // A silo measures the rest with its own clock.
    private static readonly TimeSpan Drift = Rest * ModelSilo.MaxDriftPpm / 1e6;

    private static readonly GrainId Busy = GrainWorld.Grains[0];
    private static readonly GrainId Shared = GrainWorld.Grains[1];

    private GrainMethod[] methods = [GrainMethod.Read, GrainMethod.Buffer, GrainMethod.Write];

    private ModelCluster First => world.Clusters[0];

    private ModelCluster Second => world.Clusters[1];

    public async Task RunAsync()
    {
        await CallAsync(First, Busy, GrainMethod.Write).FailureAsync();
        await CallAsync(First, Shared, GrainMethod.Write).FailureAsync();

        // Those calls may have been one-way.
        await Task.Delay(TimeSpan.FromSeconds(1), world.Clock);
        if (!world.Plan.IsCalm || (world.Plan.MovesWithoutLoss && world.Random.OneIn(2)))
        {
            await CallWithUnsavedMemoryAsync();
            return;
        }

        if (world.Plan.MovesWithoutLoss)
        {
            methods = [GrainMethod.Read, GrainMethod.Write];
        }

        var shared = world.OwnerOf(Shared);
        await (world.Random.OneIn(4) ? StayAwayFromDrainedClusterAsync() : MoveAndRestAsync());
        if (world.OwnerOf(Shared) != shared)
        {
            world.Report("NoNeedlessMove", $"{shared} has ended, although two clusters share its calls");
        }
    }

    // The grain itself checks what a move makes it lose.
    private async Task CallWithUnsavedMemoryAsync()
    {
        if (world.Plan.MovesWithoutLoss && world.Random.OneIn(3))
        {
            await CallAsync(First, Busy, GrainMethod.StartTimer).FailureAsync();
        }

        await CallFromAsync(Second, world.Plan.IsCalm ? MoveLimit : world.Plan.Length - world.Now);
    }

    private async Task MoveAndRestAsync()
    {
        await CallFromAsync(Second, MoveLimit);
        var moved = world.OwnerOf(Busy);
        if (moved?.Silo.Cluster != Second)
        {
            world.Report("GrainsFollowCallers", $"after {MoveLimit.TotalSeconds} s, {Busy} is not in the cluster of its only callers");
        }

        world.Note("Followed");
        var waitsForReturn = world.Random.OneIn(10);
        await CallFromAsync(First, waitsForReturn ? Rest - Drift - MoveLimit : MoveLimit);
        if (world.OwnerOf(Busy) != moved)
        {
            world.Report("GrainsRest", $"{Busy} has moved twice within five minutes");
        }

        if (waitsForReturn)
        {
            await CallFromAsync(First, Drift + (2 * MoveLimit));
            if (world.OwnerOf(Busy)?.Silo.Cluster != First)
            {
                world.Report("GrainsFollowCallers", $"{Busy} has not followed its callers after its rest");
            }
        }
    }

    private async Task StayAwayFromDrainedClusterAsync()
    {
        var before = world.OwnerOf(Busy);
        var orders = new GrainOperator(world);
        await orders.DrainAsync(Second);
        await CallFromAsync(Second, MoveLimit);
        if (world.OwnerOf(Busy) != before)
        {
            world.Report("NoNeedlessMove", $"{before} has ended, although the cluster of its callers is drained");
        }

        await orders.OpenAsync();
    }

    private async Task CallFromAsync(ModelCluster callers, TimeSpan duration)
    {
        List<Task> calls = [];
        for (var end = world.Now + duration; world.Now < end;)
        {
            calls.Add(CallAsync(callers, Busy, world.Random.PickOf(methods)));
            calls.Add(CallAsync(calls.Count % 4 == 1 ? First : Second, Shared, GrainMethod.Read));
            await world.Clock.SleepAsync(100, 400);
        }

        // The calls of a killed silo never end.
        if (world.Plan.IsCalm)
        {
            await Task.WhenAll(calls).FailureAsync();
        }
    }

    private Task CallAsync(ModelCluster cluster, GrainId grain, GrainMethod method)
    {
        if (cluster.Members.Where(static silo => !silo.Clock.IsKilled).ToArray() is not [_, ..] silos)
        {
            return Task.CompletedTask;
        }

        var caller = world.Random.Pick(silos);
        var request = GrainWorkload.NewRequest(world, grain, method);
        var begun = new TaskCompletionSource<Task>();
        caller.Clock.Post(TimeSpan.Zero, () => begun.SetResult(caller.CallAsync(request)));
        return begun.Task.Unwrap().WaitAsync(2 * world.Plan.CallTimeout, world.Clock);
    }
}
