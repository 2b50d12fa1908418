using MultiDc.OrleansStreams;
using MultiDc.OrleansStreams.Core;
using MultiDc.Simulation.GlobalGrains;

namespace MultiDc.Simulation.Streams;

/// <summary>What the application does: it publishes directly and through an outbox, subscribes, rewinds and unsubscribes.</summary>
internal sealed class StreamWorkload(StreamWorld world)
{
    private const int MaxSubscriptions = 5;

    private static readonly GrainId Producer = GrainId.Create("producer", "0");
    private static readonly GrainId Reader = GrainId.Create("reader", "explicit");

    private RunRandom Random => world.Random;

    public void Step()
    {
        var process = Random.Pick(world.Processes);
        var stream = Random.Pick(world.Streams);
        var reader = world.PickOrNull(world.Subscriptions.Where(static one => one.IsWanted && one.ForwardsTo is null));
        switch (Random.Next(12))
        {
            case < 2 when world.Subscriptions.Count(static one => one.IsWanted || one.Stored is not null) < MaxSubscriptions:
                InConsumer(process, process.Client?.Id ?? Reader, consumer => consumer.SubscribeAsync(stream));
                break;
            case 2 or 3 when reader is not null:
                InConsumer(process, reader.Consumer, consumer => ResumeAsync(consumer, reader));
                break;
            case 4 when reader is { Subscriber.IsImplicit: false }:
                InConsumer(process, reader.Consumer, consumer =>
                {
                    consumer.Abandon(reader);
                    if (!Random.OneIn(3))
                    {
                        Unsubscribe(process, reader);
                    }

                    return Task.CompletedTask;
                });
                break;
            case 5 or 6:
                InGrain(process, Producer, grain => grain.ProduceAsync(Random.OneIn(3) ? [stream, Random.Pick(world.Streams)] : [stream]));
                break;
            default:
                var count = stream == world.Streams[^1] && Random.OneIn(150) ? StreamLimits.EventsPerDelivery + 5 : Random.PickOf(1, 1, 3);
                process.Detach(() => TryPublishAsync(process, stream, count));
                break;
        }
    }

    /// <summary>Does what an operator would do about subscriptions of grains that nobody will resume. Those of clients expire.</summary>
    public void RemoveAbandoned()
    {
        foreach (var abandoned in world.Subscriptions.Where(static one => one is { IsWanted: false, Stored.Subscriber.IsClient: false }))
        {
            abandoned.IsRemovedByOperator = true;
            Unsubscribe(world.Processes[0], abandoned);
        }
    }

    public async Task<bool> TryPublishAsync(StreamProcess process, StreamLedger stream, int count)
    {
        SentEvent[] events = [.. Enumerable.Range(0, count).Select(_ => stream.NewEvent(process.Name))];
        Array.ForEach(events, static one => one.IsOffered = true);
        var failure = await process.Publisher.PublishAsync(stream.Name, [.. events.Select(static one => one.Content)]).FailureAsync();
        switch (failure)
        {
            case null when Array.Exists(events, one => one.StoredAt == 0 || one.StoredAt != events[0].StoredAt):
                world.Report("AcknowledgedIsStored", $"the batch of {events[0]} was acknowledged, but is not stored as a whole");
                break;
            case StreamRejectedException when Array.Find(events, static one => one.StoredAt > 0) is { } stored:
                world.Report("RefusedIsNotStored", $"{stored} is stored, but its producer hears: {failure.Message}");
                break;
            case StreamRejectedException rejected:
                world.Note($"Refused{rejected.Reason}", events[0]);
                Array.ForEach(events, static one => one.IsOffered = false);
                break;
            case null or StreamOutcomeUnknownException:
                world.Note(failure is null ? "Acknowledged" : "OutcomeUnknown", events[0]);
                break;
            default:
                world.Report("NoCrash", $"{failure}");
                break;
        }

        return failure is null;
    }

    private static void Unsubscribe(StreamProcess process, SubscriptionLedger subscription) =>
        process.Detach(() => process.Caller.CallAsync(subscription.Stream.Name, new StreamRequest.Unsubscribe(subscription.Subscriber.Id)));

    // Requests that overlap can end up in the same commit.
    private Task<bool[]> ResumeAsync(ModelConsumer consumer, SubscriptionLedger subscription) =>
        Task.WhenAll(Enumerable.Range(0, Random.PickOf(1, 1, 1, 2)).Where(_ => subscription.IsWanted)
            .Select(_ => consumer.TryResumeAsync(subscription, Random.OneIn(4) ? null : subscription.Stream.PickToken())));

    private void InConsumer(StreamProcess caller, GrainId id, Func<ModelConsumer, Task> work)
    {
        if (world.Processes.Find(one => one.Client?.Id == id) is { Client: { } client } process)
        {
            process.Detach(() => work(client));
        }
        else
        {
            InGrain(caller, id, grain => work(grain.Consumer));
        }
    }

    private void InGrain(StreamProcess caller, GrainId id, Func<ApplicationGrain, Task> work)
    {
        caller.Detach(() => world.Orleans.CallAsync<ApplicationGrain, bool>(caller, id, RunAsync, default));

        async Task<bool> RunAsync(ApplicationGrain grain)
        {
            await work(grain);
            return true;
        }
    }
}
