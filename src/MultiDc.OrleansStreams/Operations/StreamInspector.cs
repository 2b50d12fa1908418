using System.Text;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Operations;

/// <summary>Describes an application's streams from the store alone, so it activates none and needs no running silo.</summary>
internal sealed class StreamInspector(IKeyScanner store, StreamKeys keys, TimeProvider time)
{
    private const int ScansAtOnce = 16;

    /// <summary>The streams in the order of their keys. Only one is in memory at a time.</summary>
    public IAsyncEnumerable<StreamSummary> ListAsync(StreamName? after)
    {
        if (after is not { } last)
        {
            return SummarizeAsync(store.ScanAsync(keys.AllHeads, null), store.ScanWithoutValuesAsync(keys.AllParked, null));
        }

        var tag = StreamKeys.TagOf(last);
        return SummarizeAsync(
            store.ScanAsync(keys.AllHeads, keys.Head(tag) + '~'), store.ScanWithoutValuesAsync(keys.AllParked, keys.ParkedOf(tag) + '~'));
    }

    public async Task<StreamSummary?> FindAsync(StreamName stream)
    {
        var heads = store.ScanAsync(keys.Head(StreamKeys.TagOf(stream)), null);
        return await SummarizeAsync(heads, store.ScanWithoutValuesAsync(ParkedPrefixOf(stream, null), null)).FirstOrDefaultAsync();
    }

    /// <param name="stream">Null for all streams.</param>
    /// <param name="subscription">Null for all of the stream's subscriptions.</param>
    /// <param name="after">The <see cref="KeyOf"/> of the previous page's last event.</param>
    public IAsyncEnumerable<ParkedSummary> ListParkedAsync(StreamName? stream, Guid? subscription, string? after = null) =>
        store.ScanAsync(ParkedPrefixOf(stream, subscription), after)
            .Select(static entry => ParkedSummary.Of(new(EventValue.HeaderOf<ParkedHeader>(entry), EventValue.EventsOf(entry)[0])));

    public IAsyncEnumerable<ParkedKey> ListParkedKeysAsync(StreamName? stream, Guid? subscription) =>
        store.ScanWithoutValuesAsync(ParkedPrefixOf(stream, subscription), null).Select(ParkedKey.Of);

    public string KeyOf(ParkedHeader parked) => keys.Parked(StreamKeys.TagOf(new(parked.Stream)), parked.Subscription, parked.Position);

    /// <summary>For each subscription, the age of the oldest event that it has yet to handle.</summary>
    public async Task<List<TimeSpan>> MeasureLagsAsync(IEnumerable<SubscriptionSummary?> subscriptions)
    {
        var lags = new List<TimeSpan>();
        foreach (var some in subscriptions.Chunk(ScansAtOnce))
        {
            lags.AddRange(await Task.WhenAll(some.Select(MeasureLagAsync)));
        }

        return lags;
    }

    private static async IAsyncEnumerable<StoredStream> GroupAsync(IAsyncEnumerable<KeyValueEntry> entries)
    {
        StoredStream? stream = null;
        ReadOnlyMemory<byte> head = default;
        await foreach (var entry in entries)
        {
            if (entry.Key.Span.EndsWith("/"u8))
            {
                if (stream is not null)
                {
                    yield return stream;
                }

                stream = new(StoredValue.JsonOf<StreamHead>(entry), []);
                head = entry.Key;
            }
            else if (entry.Key.Span.StartsWith(head.Span))
            {
                stream?.Subscriptions.Add(StoredValue.JsonOf<SubscriptionRecord>(entry));
            }
        }

        if (stream is not null)
        {
            yield return stream;
        }
    }

    // Both scans are ordered by tag, so one pass joins them. Parked events can outlive their stream's head.
    private async IAsyncEnumerable<StreamSummary> SummarizeAsync(
        IAsyncEnumerable<KeyValueEntry> heads, IAsyncEnumerable<KeyValueEntry> parkedKeys)
    {
        await using var parked = parkedKeys.GetAsyncEnumerator();
        var hasParked = await parked.MoveNextAsync();
        await foreach (var (head, subscriptions) in GroupAsync(heads))
        {
            var tag = StreamKeys.TagOf(new(head.Stream));
            var end = Encoding.UTF8.GetBytes(keys.ParkedOf(tag) + '~');
            var counts = new Dictionary<Guid, long>();
            while (hasParked && parked.Current.Key.Span.SequenceCompareTo(end) < 0)
            {
                var key = ParkedKey.Of(parked.Current);
                if (key.Tag == tag)
                {
                    counts[key.Subscription] = counts.GetValueOrDefault(key.Subscription) + 1;
                }

                hasParked = await parked.MoveNextAsync();
            }

            var all = subscriptions.ConvertAll(one => new SubscriptionSummary(head, one, counts.GetValueOrDefault(one.Subscriber.Id)));
            yield return new(head, all, counts.Values.Sum());
        }
    }

    private async Task<TimeSpan> MeasureLagAsync(SubscriptionSummary? subscription)
    {
        if (subscription is not { Backlog: > 0, Head: var head, Record.Cursor: var cursor })
        {
            return TimeSpan.Zero;
        }

        // A scan that began before the last deleted record would have to pass all tombstones.
        var from = keys.RecordsFrom(StreamKeys.TagOf(new(head.Stream)), Math.Max(cursor.Number, head.Deleted.Number + 1));
        await foreach (var record in store.ScanWithoutValuesAsync(from[..(from.LastIndexOf('/') + 1)], from).Select(StreamKeys.ParseRecord))
        {
            if (record.Last > cursor)
            {
                return TimeSpan.FromMilliseconds(Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds() - record.At));
            }
        }

        return TimeSpan.Zero;
    }

    private string ParkedPrefixOf(StreamName? stream, Guid? subscription)
    {
        if (stream is not { } name)
        {
            return keys.AllParked;
        }

        var tag = StreamKeys.TagOf(name);
        return subscription is { } id ? keys.ParkedOf(tag, id) : keys.ParkedOf(tag);
    }
}
