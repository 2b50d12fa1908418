using System.Globalization;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>Makes cached reads in all silos, and checks that each result was current at some moment of its call.</summary>
internal sealed class CachedReads(GrainWorld world)
{
    private const string UserKey = "user";

    private readonly Dictionary<GrainId, int> versions = [];

    /// <summary>The memory of the grain's owner has changed, or the grain has a new owner.</summary>
    public void NoteChange(GrainId grain) => versions[grain] = versions.GetValueOrDefault(grain) + 1;

    /// <summary>What the method returns now, for the user in the request context.</summary>
    public string ResultOf(GrainId grain) => $"{versions.GetValueOrDefault(grain)} {RequestContext.Get(UserKey)}";

    public async Task RunAsync()
    {
        // Most reads go to one grain, so that they come between its revocations and race with them.
        var popular = world.Random.Pick(GrainWorld.Grains);
        world.Store.LeaseExpired += () => WriteAfterExpiry(popular);
        while (world.Plan.HasCachedReads && world.Now < world.Plan.Length)
        {
            var grain = world.Random.OneIn(3) ? world.Random.Pick(GrainWorld.Grains) : popular;
            if (world.PickSilo() is { } silo)
            {
                silo.Clock.Post(TimeSpan.Zero, () => world.Watch(ReadAsync(silo, grain, world.Random.OneIn(8) ? "bob" : "ann")));
            }

            if (world.Random.OneIn(60) && world.PickSilo()?.Find(grain) is { } activation)
            {
                activation.Silo.Clock.Post(TimeSpan.Zero, activation.Tick);
            }

            await world.Clock.SleepAsync(1, 80);
        }
    }

    // A hit activates nothing, so only another call gives the grain a successor while its readers may still have permits.
    private void WriteAfterExpiry(GrainId grain)
    {
        if (world.Plan.HasCachedReads && world.Now < world.Plan.Length && world.PickSilo() is { } silo)
        {
            var request = new ModelRequest(world.NextNumber(), grain, GrainMethod.Write);
            silo.Clock.Post(8 * world.NextLatency(), () => world.Watch(silo.CallAsync(request).FailureAsync().AsTask()));
        }
    }

    public async Task ReadAsync(ModelSilo silo, GrainId grain, string user)
    {
        var request = new ModelRequest(world.NextNumber(), grain, GrainMethod.CachedRead);
        var current = versions.GetValueOrDefault(grain);
        RequestContext.Set(UserKey, user);
        RequestContext.Set("traceparent", request.Number);
        var call = silo.CallAsync(request);
        var isImmediate = call.IsCompleted;
        if (await call.FailureAsync() is not null)
        {
            return;
        }

        var result = ((string)request.Result!).Split(' ');
        if (!request.HasRun)
        {
            world.Note("CacheHit", request, request.Result);
        }

        // The caller's silo may first have looked for the grain in its own cluster.
        if (!request.HasRun && !isImmediate && !request.WasSentDirectly)
        {
            world.Report("HitsAreLocal", $"{request} has waited for something, although the grain has not run it");
        }

        if (int.Parse(result[0], CultureInfo.InvariantCulture) < current)
        {
            world.Report("NoStaleHit", $"{request} in {silo} returns version {result[0]}, but {current} was current when it began");
        }

        if (result[1] != user)
        {
            world.Report("HitsKeepUsersApart", $"{request} of {user} returns the result of {result[1]}");
        }
    }
}
