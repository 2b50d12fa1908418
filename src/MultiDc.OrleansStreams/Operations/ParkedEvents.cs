using System.Collections.Concurrent;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Operations;

/// <summary>The outcome of a retry or a discard. Events that someone else has removed meanwhile are not counted.</summary>
/// <param name="Done">The events that are no longer parked.</param>
/// <param name="Unsubscribed">The events that stay parked, because their subscription no longer exists.</param>
internal sealed record UnparkResult(int Done, int Unsubscribed);

/// <summary>Retries and discards parked events. Each takes one atomic batch, so an interrupted operation can be repeated.</summary>
internal sealed class ParkedEvents(MultiDcKeyspace keyspace, StreamKeys keys)
{
    private const int StreamsAtOnce = 16;

    // Enough for all parked events of a stream.
    private const int OrdinalBits = 24;

    private enum Outcome
    {
        Done,
        Gone,
        Unsubscribed,
    }

    /// <summary>Moves events to their stream's own outbox. The stream appends them again, each only for its subscription.</summary>
    public async Task<UnparkResult> RetryAsync(IEnumerable<ParkedKey> events, CancellationToken stop)
    {
        var result = await ChangeEachAsync(events, RetryAsync, stop);
        if (result.Done > 0)
        {
            await keyspace.PutAsync(keys.ScanRequest, StoredValue.Of([]), stop);
        }

        return result;
    }

    public Task<UnparkResult> DiscardAsync(IEnumerable<ParkedKey> events, CancellationToken stop) =>
        ChangeEachAsync(events, (parked, _, token) => DiscardAsync(KeyOf(parked), token), stop);

    private static async Task<UnparkResult> ChangeEachAsync(
        IEnumerable<ParkedKey> events, Func<ParkedKey, int, CancellationToken, Task<Outcome>> change, CancellationToken stop)
    {
        var counts = new ConcurrentDictionary<Outcome, int>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = StreamsAtOnce, CancellationToken = stop };
        await Parallel.ForEachAsync(events.GroupBy(static one => one.Tag), options, async (stream, token) =>
        {
            foreach (var (ordinal, parked) in stream.OrderBy(static one => one.Position).Index())
            {
                counts.AddOrUpdate(await change(parked, ordinal, token), 1, static (_, count) => count + 1);
            }
        });
        return new(counts.GetValueOrDefault(Outcome.Done), counts.GetValueOrDefault(Outcome.Unsubscribed));
    }

    private async Task<Outcome> RetryAsync(ParkedKey parked, int ordinal, CancellationToken stop)
    {
        var key = KeyOf(parked);
        var fresh = keyspace.WithReadLevel(ReadLevel.Linearizable);
        if (await fresh.GetEntryAsync(key, stop) is not { } entry)
        {
            return Outcome.Gone;
        }

        // An idle stream removes its implicit subscriptions, and adds them again with the next event.
        var header = EventValue.HeaderOf<ParkedHeader>(entry);
        List<Compare> conditions = [Conditions.Unchanged(key, entry)];
        if (!header.IsImplicit)
        {
            conditions.Add(When.Exists(keys.Subscription(parked.Tag, parked.Subscription)));
        }

        // The keys must ascend as they are written, because the stream may already be reading this outbox.
        var sequence = ((long)parked.Position.Index << OrdinalBits) + ordinal;
        var name = StreamKeys.OutboxEntry((ulong)parked.Position.Number, sequence, Guid.NewGuid());
        var again = EventValue.EventsOf(entry)[0] with { OnlyFor = parked.Subscription };
        var put = Do.PutBytes(keys.Outbox(new(header.Stream), parked.Tag) + name, EventValue.Of(new StreamAddress(header.Stream), [again]));
        if ((await keyspace.BatchAsync(conditions, [Do.Delete(key), put], stop)).Succeeded)
        {
            return Outcome.Done;
        }

        return (await fresh.GetEntryAsync(key, stop))?.ModifyRevision == entry.ModifyRevision ? Outcome.Unsubscribed : Outcome.Gone;
    }

    private async Task<Outcome> DiscardAsync(string key, CancellationToken stop) =>
        (await keyspace.BatchAsync([When.Exists(key)], [Do.Delete(key)], stop)).Succeeded ? Outcome.Done : Outcome.Gone;

    private string KeyOf(ParkedKey parked) => keys.Parked(parked.Tag, parked.Subscription, parked.Position);
}
