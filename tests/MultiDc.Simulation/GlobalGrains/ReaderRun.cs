using MultiDc.OrleansProviders.GlobalGrains;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>A silo of the second cluster keeps reading a cached method, while the first cluster writes.</summary>
internal sealed class ReaderRun(GrainWorld world)
{
    // A permit is renewed twice a second, and lasts two seconds.
    private static readonly TimeSpan WriteLimit = TimeSpan.FromSeconds(1);

    private static readonly GrainId Grain = GrainWorld.Grains[0];

    private readonly ModelSilo writer = world.Clusters[0].Members[0];
    private readonly ModelSilo reader = world.Clusters[1].Members[0];
    private bool isReading = true;

    public async Task RunAsync()
    {
        await WriteAsync();
        var reading = ReadAsync();
        await world.Random.PickOf<Func<Task>>(WriteOftenAsync, BlockReaderAsync, StopReaderAsync)();
        isReading = false;
        await reading;
    }

    // These writes keep the results from being cached.
    private async Task WriteOftenAsync()
    {
        for (var end = world.Now + TimeSpan.FromSeconds(30); world.Now < end;)
        {
            await WriteAsync();
            await world.Clock.SleepAsync(600, 900);
        }

        if (world.OwnerOf(Grain)?.Silo.Cluster != reader.Cluster)
        {
            world.Report("GrainsFollowCallers", $"{Grain} is not in the cluster whose cached reads are nearly all its calls");
        }
    }

    private async Task BlockReaderAsync()
    {
        await world.Clock.SleepAsync(1_000, 3_000);
        world.BrokenLinks.Add((_, to) => to == reader);
        var slowWrites = 0;
        for (var end = world.Now + TimeSpan.FromSeconds(80); world.Now < end;)
        {
            if (await WriteAsync() > WriteLimit && ++slowWrites > 1)
            {
                world.Report("WritesWaitOnce", $"a second write has waited for {reader}, which cannot be called");
            }

            await world.Clock.SleepAsync(2_000, 4_000);
        }

        world.BrokenLinks.Clear();
        await Task.Delay(TimeSpan.FromSeconds(15), world.Clock);
    }

    private async Task StopReaderAsync()
    {
        await world.Clock.SleepAsync(1_000, 3_000);
        if (world.Random.OneIn(2))
        {
            // A stopping silo still makes calls while it hands over its grains.
            await reader.Get<SiloUpkeep>().HandOverAsync(CancellationToken.None);
            await WriteAsync();
            await world.Clock.SleepAsync(100, 300);
        }

        isReading = false;
        await world.Clock.SleepAsync(300, 400);
        await reader.StopAsync();
        reader.Cluster.SetStatus(reader, SiloStatus.Dead);
        reader.Clock.IsKilled = true;
        if (await WriteAsync() > WriteLimit)
        {
            world.Report("WritesWaitOnce", $"a write has waited for {reader}, which has stopped gracefully");
        }

        reader.Cluster.StartSilo(reader.Version);
    }

    private async Task ReadAsync()
    {
        while (isReading)
        {
            reader.Clock.Post(TimeSpan.Zero, () => world.Watch(world.CachedReads.ReadAsync(reader, Grain, "ann")));
            await world.Clock.SleepAsync(10, 60);
        }
    }

    private async Task<TimeSpan> WriteAsync()
    {
        var beganAt = world.Now;
        await writer.CallAsync(new(world.NextNumber(), Grain, GrainMethod.Write));
        return world.Now - beganAt;
    }
}
