using MultiDc.Simulation.Streams;

namespace MultiDc.Simulation.Trips;

/// <summary>The time until the handler of an implicit subscriber has an event, within one datacenter. A claim costs one trip.</summary>
internal sealed class StreamTrips(TextWriter output)
{
    private static readonly GrainId Producer = GrainId.Create("producer", "0");
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(10);

    private static readonly StreamRunPlan Plan = new(1, new(1))
    {
        Streams = 1,
        CallTimeout = TimeSpan.FromSeconds(30),
        IsCalm = true,
        HasPoison = false,
        HasFencedStates = true,
        RewindsOnActivation = false,
        MaxBacklogBytes = 1_000_000,
        BufferBytes = 1_000_000,
        IdleTimeout = TimeSpan.FromMinutes(5),
        ScanPeriod = TimeSpan.FromMinutes(5),
    };

    private readonly StreamWorld world = new(1, null, Plan) { FixedLatency = TripsCommand.Latency };

    public Measurement Start() => new(world, RunAsync());

    private async Task RunAsync()
    {
        world.StartApplication();
        await Task.Delay(Rest, world.Clock);
        await MeasureAsync("Publish to handler, new stream and subscriber", PublishAsync);
        await MeasureAsync("Publish to handler, warm", PublishAsync);
        foreach (var activation in world.Orleans.Owners.Values.ToArray())
        {
            activation.Deactivate("it is idle");
        }

        await Task.Delay(Rest, world.Clock);
        if (world.Orleans.Owners.Count > 0)
        {
            world.Report("Progress", "a grain is still active");
        }

        await MeasureAsync("Publish to handler, stored stream and subscriber", PublishAsync);
        await MeasureAsync("Outbox to handler, new producer", ProduceAsync);
        await MeasureAsync("Outbox to handler, warm", ProduceAsync);
    }

    private Task<bool> PublishAsync() => new StreamWorkload(world).TryPublishAsync(world.Processes[0], world.Streams[0], 1);

    private Task<bool> ProduceAsync() => world.Orleans.CallAsync<ApplicationGrain, bool>(
        world.Processes[0], Producer,
        async grain =>
        {
            await grain.ProduceAsync(world.Streams);
            return true;
        },
        default);

    private async Task MeasureAsync(string operation, Func<Task<bool>> send)
    {
        var start = world.Now;
        await send();
        await Task.Delay(Rest, world.Clock);
        TripsCommand.Print(output, operation, world.Subscriptions.Single().LastHandledAt - start);
    }
}
