using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Operations;

/// <summary>What an operator's choice comes to.</summary>
/// <param name="Subscriptions">The subscriptions to remove.</param>
/// <param name="ConsumerKeys">The records of the retired class.</param>
/// <param name="Kept">The number of implicit subscriptions that stay, because they would come back.</param>
internal sealed record RemovalPlan(List<SubscriptionSummary> Subscriptions, string[] ConsumerKeys, int Kept);

/// <summary>Removes subscriptions from the store. An interrupted removal can be repeated.</summary>
internal sealed class SubscriptionRemoval(MultiDcKeyspace keyspace, StreamKeys keys, StreamInspector inspector, TimeProvider time)
{
    private const int StreamsAtOnce = 16;

    // Longer than a silo's view of the application can be old.
    private static readonly TimeSpan ViewDelay = TimeSpan.FromSeconds(7);

    private readonly MultiDcKeyspace fresh = keyspace.WithReadLevel(ReadLevel.Linearizable);

    public async Task<RemovalPlan> PlanAsync(SubscriptionChoice choice, ApplicationView view)
    {
        var chosen = new List<SubscriptionSummary>();
        var kept = 0;
        await foreach (var subscription in ListAsync(choice.Stream).SelectMany(static stream => stream.Subscriptions))
        {
            var removal = choice.Judge(subscription.Record, view);
            if (removal == Removal.Remove)
            {
                chosen.Add(subscription);
            }
            else if (removal == Removal.WouldReturn)
            {
                kept++;
            }
        }

        var records = view.Consumers.Where(one => choice.RetiresClass && one.Value.Type == choice.Class);
        return new(chosen, [.. records.Select(static one => one.Key)], kept);
    }

    /// <summary>Returns what it has removed, which for a retired class includes the subscriptions that were added meanwhile.</summary>
    public async Task<RemovalPlan> RemoveAsync(SubscriptionChoice choice, ApplicationView view, RemovalPlan plan, CancellationToken stop)
    {
        foreach (var key in plan.ConsumerKeys)
        {
            await fresh.DeleteAsync(key, stop);
        }

        // Until a silo sees that the records are gone, its streams add the class's subscriptions again.
        if (plan.ConsumerKeys is not [] && view.Silos.Count > 0)
        {
            await Task.Delay(ViewDelay, time, stop);
            plan = await PlanAsync(choice, view);
        }

        await DetachParkedEventsAsync(choice, view, plan, stop);
        var options = new ParallelOptions { MaxDegreeOfParallelism = StreamsAtOnce, CancellationToken = stop };
        await Parallel.ForEachAsync(plan.Subscriptions.GroupBy(static one => one.Head.Stream), options, async (stream, token) =>
            await new StreamEditor(fresh, keys, new(stream.Key))
                .RemoveSubscriptionsAsync(stream.Select(static one => one.Subscriber.Id), token));
        if (plan.Subscriptions.Count > 0)
        {
            await fresh.PutAsync(keys.ScanRequest, StoredValue.Of([]), stop);
        }

        return plan;
    }

    // A retry assumes that an implicit subscription comes back. These do not, so their events must follow the rule for explicit ones.
    private async Task DetachParkedEventsAsync(SubscriptionChoice choice, ApplicationView view, RemovalPlan plan, CancellationToken stop)
    {
        var removed = plan.Subscriptions.Select(static one => one.Subscriber.Id).ToHashSet();
        await foreach (var parked in inspector.ListParkedAsync(choice.Stream, null).Select(static one => one.Header))
        {
            var type = new Subscriber(parked.Subscription, parked.Consumer, Cluster: null).ToGrainId().Type;
            if (!parked.IsImplicit || !(removed.Contains(parked.Subscription) || choice.Ends(type, view)))
            {
                continue;
            }

            var key = inspector.KeyOf(parked);
            if (await fresh.GetEntryAsync(key, stop) is { } entry)
            {
                var value = EventValue.Of(parked with { IsImplicit = false }, EventValue.EventsOf(entry));
                await fresh.BatchAsync([Conditions.Unchanged(key, entry)], [Do.PutBytes(key, value)], stop);
            }
        }
    }

    private async IAsyncEnumerable<StreamSummary> ListAsync(StreamName? stream)
    {
        if (stream is not { } name)
        {
            await foreach (var one in inspector.ListAsync(null))
            {
                yield return one;
            }
        }
        else if (await inspector.FindAsync(name) is { } found)
        {
            yield return found;
        }
    }
}
