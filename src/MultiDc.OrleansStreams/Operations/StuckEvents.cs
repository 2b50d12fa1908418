using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Operations;

/// <summary>Parks the event that a subscription would get next, so that its delivery continues with the following one.</summary>
internal sealed class StuckEvents(MultiDcKeyspace keyspace, StreamKeys keys, TimeProvider time)
{
    private const string Reason = "An operator has parked it with 'multidc streams park'.";

    private readonly MultiDcKeyspace fresh = keyspace.WithReadLevel(ReadLevel.Linearizable);

    /// <returns>The event. Null if the subscription does not exist, or waits for no event.</returns>
    /// <exception cref="MultiDcRejectedException">The subscription is advancing, or has yet to hear of deleted events.</exception>
    public async Task<ParkedEvent?> ParkAsync(StreamName stream, Guid subscription, bool isDryRun, CancellationToken stop)
    {
        var editor = new StreamEditor(fresh, keys, stream);
        var key = keys.Subscription(editor.Tag, subscription);
        if (await fresh.GetEntryAsync(key, stop) is not { } entry || await editor.ReadHeadAsync(stop) is not { } read)
        {
            return null;
        }

        var record = StoredValue.JsonOf<SubscriptionRecord>(entry);
        if (await FindNextAsync(editor.Tag, record, read.Head, stop) is not { } stuck)
        {
            return null;
        }

        var commit = new Commit(read.Head, 0, new(TimeSpan.Zero, time.GetUtcNow().ToUnixTimeMilliseconds()));
        new SubscriptionTable([record], new()).Park(commit, new(subscription, record.Epoch, stuck, Reason));
        var parked = commit.Parked[0];
        if (isDryRun)
        {
            return parked;
        }

        WriteOperation[] changes =
        [
            Do.PutBytes(key, StoredValue.OfJson(commit.Subscriptions[subscription])),
            Do.PutBytes(keys.Parked(editor.Tag, subscription, stuck.Position), EventValue.Of(parked.Header, [parked.Event])),
        ];
        await editor.RepeatAsync(async () =>
        {
            if ((await fresh.GetEntryAsync(key, stop))?.ModifyRevision != entry.ModifyRevision)
            {
                throw Refuse("the subscription has just changed, so it may not be stuck. Nothing was parked");
            }

            return await editor.TryChangeAsync(await editor.ReadHeadAsync(stop) ?? read, [Conditions.Unchanged(key, entry)], changes, stop);
        });
        await fresh.PutAsync(keys.ScanRequest, StoredValue.Of([]), stop);
        return parked;
    }

    private static MultiDcRejectedException Refuse(string why) => new(RejectionReason.PreconditionFailed, why);

    private async Task<StoredEvent?> FindNextAsync(string tag, SubscriptionRecord record, StreamHead head, CancellationToken stop)
    {
        // Moving the cursor would hide the loss from the consumer.
        if (record.Cursor < head.Deleted)
        {
            throw Refuse("the subscription is not stuck at an event: its next events were deleted while it was absent");
        }

        var subscription = new Subscription(record, new());
        var from = keys.RecordsFrom(tag, Math.Max(record.Cursor.Number, head.Deleted.Number + 1));
        var records = fresh.ScanPagedAsync(KeyInterval.Between(from, keys.RecordsFrom(tag, head.Last.Number + 1)), stop);
        return await records.Select(EventValue.RecordOf)
            .SelectMany(static stored => stored.Events.Select((_, index) => (StoredEvent?)stored[index]))
            .FirstOrDefaultAsync(one => one is { } next && next.Position > record.Cursor && subscription.IsMeantForSubscriber(next), stop);
    }
}
