namespace MultiDc.Simulation.Streams;

/// <summary>Makes all consumers but one hang in replayed events. The remaining one must still catch up, and must do so first.</summary>
internal sealed class FairnessCheck(StreamWorld world, StreamWorkload workload)
{
    // Longer than a stream keeps recent events in memory.
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    public async Task RunAsync()
    {
        // A forwarder can also wait for the subscribers of the next stream, and an unparked poison event blocks everybody.
        var candidates = world.Subscriptions.Where(static one => one is { IsWanted: true, ForwardsTo: null });
        if (world.Plan is { HasPoison: true, ParkPoisonEvents: false } || world.PickOrNull(candidates) is not { } prompt)
        {
            return;
        }

        world.Note("FairnessChecked", prompt);
        await Task.Delay(StreamFaults.Aftermath, world.Clock);
        var end = world.Now + (2 * Outage) + Patience;
        foreach (var subscription in world.Subscriptions)
        {
            var isPrompt = subscription.Consumer == prompt.Consumer;
            subscription.OutageUntil = world.Now + (isPrompt ? 2 * Outage : Outage);
            subscription.HangsBetween = isPrompt ? default : (subscription.OutageUntil, end + Outage);
        }

        foreach (var stream in world.Streams)
        {
            world.Watch(workload.TryPublishAsync(world.Random.Pick(world.Processes), stream, 3));
        }

        await Task.Delay(end - world.Now, world.Clock);
        if (prompt is { IsWanted: true, Stored: not null } && prompt.Backlog.FirstOrDefault() is { } starved)
        {
            world.Report("Fairness", $"{prompt} has not got {starved} while other subscribers hang");
        }

        await Task.Delay(Outage, world.Clock);
    }
}
