using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Operations;

/// <summary>What deleting a stream removes.</summary>
internal sealed record DeletedStream(string Stream, long Events, int Subscriptions, long Parked, long OutboxEntries);

/// <summary>Deletes streams with all their keys. The head goes last, so an interrupted deletion can be repeated.</summary>
internal sealed class StreamDeletion(MultiDcKeyspace keyspace, StreamKeys keys, StreamInspector inspector)
{
    private const int StreamsAtOnce = 16;

    private readonly MultiDcKeyspace fresh = keyspace.WithReadLevel(ReadLevel.Linearizable);

    /// <summary>Null if nothing of the stream is stored.</summary>
    public async Task<DeletedStream?> FindAsync(StreamName stream, CancellationToken stop)
    {
        var summary = await inspector.FindAsync(stream);
        var parked = await fresh.CountAsync(keys.ParkedOf(StreamKeys.TagOf(stream)), stop);
        var entries = await fresh.CountAsync(keys.OutboxesOf(stream), stop);
        if (summary is null && parked + entries == 0)
        {
            return null;
        }

        return new(stream.Text, summary?.RetainedEvents ?? 0, summary?.Subscriptions.Count ?? 0, parked, entries);
    }

    /// <summary>Includes the streams that have only parked events, or only events in outboxes.</summary>
    public async Task<List<DeletedStream>> FindAllAsync(string provider, CancellationToken stop)
    {
        var found = new SortedDictionary<string, DeletedStream>(StringComparer.Ordinal);
        await foreach (var one in inspector.ListAsync(null).Where(one => one.Name.Provider == provider))
        {
            found[one.Name.Text] = new(one.Name.Text, one.RetainedEvents, one.Subscriptions.Count, 0, 0);
        }

        await foreach (var parked in fresh.ScanPagedAsync(keys.AllParked, stop).Select(EventValue.HeaderOf<ParkedHeader>))
        {
            Count(parked.Stream, static before => before with { Parked = before.Parked + 1 });
        }

        await foreach (var entry in fresh.ScanPagedAsync(keys.AllOutboxes(provider), stop).Select(EventValue.HeaderOf<StreamAddress>))
        {
            Count(entry.Stream, static before => before with { OutboxEntries = before.OutboxEntries + 1 });
        }

        return [.. found.Values];

        void Count(string stream, Func<DeletedStream, DeletedStream> add)
        {
            if (new StreamName(stream).Provider == provider)
            {
                found[stream] = add(found.GetValueOrDefault(stream) ?? new(stream, 0, 0, 0, 0));
            }
        }
    }

    public Task DeleteAsync(IEnumerable<DeletedStream> streams, CancellationToken stop) => Parallel.ForEachAsync(
        streams, new ParallelOptions { MaxDegreeOfParallelism = StreamsAtOnce, CancellationToken = stop }, async (one, token) =>
        {
            var stream = new StreamName(one.Stream);
            var editor = new StreamEditor(fresh, keys, stream);
            await editor.RepeatAsync(() => TryDeleteAsync(stream, editor, token));
        });

    private async Task<bool> TryDeleteAsync(StreamName stream, StreamEditor editor, CancellationToken stop)
    {
        var tag = editor.Tag;
        await fresh.DeleteRangeAsync(KeyInterval.OfPrefix(keys.OutboxesOf(stream)), stop);
        if (await editor.ReadHeadAsync(stop) is not { } before)
        {
            await fresh.DeleteRangeAsync(KeyInterval.OfPrefix(keys.ParkedOf(tag)), stop);
            return true;
        }

        // While the head has events, a removed implicit subscription would come back and get all of them again.
        if (!before.Head.IsEmpty && !await editor.TryEmptyAsync(before, stop))
        {
            return false;
        }

        await editor.RemoveSubscriptionsAsync(await ListSubscriptionsAsync(tag, stop), stop);
        await fresh.DeleteRangeAsync(KeyInterval.OfPrefix(keys.ParkedOf(tag)), stop);
        var events = KeyInterval.Between(keys.RecordsFrom(tag, 0), keys.RecordsFrom(tag, before.Head.Last.Number + 1));
        await fresh.DeleteRangeAsync(events, stop);

        // Every commit rewrites the head, so its revision also covers subscriptions that are added after this read.
        return await editor.ReadHeadAsync(stop) is not { } last
            || (last.Head.Last == before.Head.Last && await ListSubscriptionsAsync(tag, stop) is []
                && await editor.TryDeleteHeadAsync(last, stop));
    }

    private ValueTask<List<Guid>> ListSubscriptionsAsync(string tag, CancellationToken stop) => fresh.ScanPagedAsync(keys.Head(tag), stop)
        .Where(entry => StoredValue.KeyOf(entry) != keys.Head(tag))
        .Select(static entry => StoredValue.JsonOf<SubscriptionRecord>(entry).Subscriber.Id).ToListAsync(stop);
}
