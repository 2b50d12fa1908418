using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Storage;

internal sealed record StoredStream(StreamHead Head, List<SubscriptionRecord> Subscriptions);

/// <summary>The oldest entries of an outbox. <paramref name="Append"/> is null if there are none.</summary>
internal sealed record OutboxPage(StreamRequest.AppendOutbox? Append, bool HasMore);

/// <summary>Reads and writes the keys of one stream for one activation, which holds the claim with this revision.</summary>
internal sealed class StreamStore(StreamKeyspace keyspace, StreamName stream, ulong claim)
{
    private const int RecordsPerPage = 256;
    private const int KeysPerPage = 1000;

    private readonly string tag = StreamKeys.TagOf(stream);
    private ulong headRevision;

    public ulong Claim => claim;

    private StreamKeys Keys => keyspace.Keys;

    private string HeadKey => field ??= Keys.Head(tag);

    private Compare HasClaim => field ??= Conditions.Is(Keys.Claim(tag), claim);

    public Task<StoredStream> LoadAsync() => keyspace.InTurnAsync(async () =>
    {
        var stored = new StoredStream(new(stream.Text), []);

        // The claim has ended the writes of all other activations.
        await foreach (var entry in keyspace.ScanSinceAsync(KeyInterval.OfPrefix(HeadKey), Keys.Claim(tag), claim))
        {
            if (StoredValue.KeyOf(entry) == HeadKey)
            {
                stored = stored with { Head = StoredValue.JsonOf<StreamHead>(entry) };
                headRevision = entry.ModifyRevision.Value;
            }
            else
            {
                stored.Subscriptions.Add(StoredValue.JsonOf<SubscriptionRecord>(entry));
            }
        }

        return stored;
    });

    /// <summary>Returns the commit's revision, or null if the activation no longer owns the stream.</summary>
    public async Task<long?> WriteAsync(Commit commit)
    {
        Compare[] conditions = [Conditions.Is(HeadKey, headRevision), HasClaim];
        var result = await keyspace.Queued.BatchAsync(conditions, OperationsOf(commit));
        if (!result.Succeeded)
        {
            return null;
        }

        headRevision = result.Revision.Value;
        return (long)headRevision;
    }

    public async Task<bool> HasClaimAsync() => (await keyspace.Queued.GetEntryAsync(Keys.Claim(tag)))?.ModifyRevision.Value == claim;

    /// <summary>Reads the first records after a cursor, and stops when they have enough events or fill a page.</summary>
    public Task<Page> ReadAsync(Position cursor, StreamHead head, int enoughEvents) => keyspace.InTurnAsync(async () =>
    {
        var records = new List<EventRecord>();
        var events = 0L;
        var bytes = 0L;
        await foreach (var entry in keyspace.ScanAsync(RetainedFrom(cursor.Number, head)))
        {
            if (StreamKeys.ParseRecord(entry).Last > cursor)
            {
                records.Add(EventValue.RecordOf(entry));
                events += records[^1].Events.Count;
                bytes += records[^1].Size;
            }

            // One entry of the store's page may be the record of the cursor.
            if (bytes >= StreamLimits.PageBytes || events >= enoughEvents || records.Count == RecordsPerPage - 1)
            {
                return new Page(records, records[^1].Key.Last);
            }
        }

        return new Page(records, head.Last);
    });

    public Task<RecordKey[]> ListOldestAsync(StreamHead head) => keyspace.InTurnAsync(() =>
        keyspace.ScanKeysAsync(RetainedFrom(0, head)).Take(KeysPerPage).Select(StreamKeys.ParseRecord).ToArrayAsync().AsTask());

    public Task<long> CountParkedAsync(Guid subscription) =>
        keyspace.InTurnAsync(() => keyspace.Client.CountAsync(keyspace.Name, KeyInterval.OfPrefix(Keys.ParkedOf(tag, subscription))));

    /// <param name="source">The tag of the grain.</param>
    /// <param name="after">No entry up to this one is left.</param>
    /// <param name="atLeast">A revision of the grain's shard that the read must include. Zero for a linearizable read.</param>
    public Task<OutboxPage> ReadOutboxAsync(string source, string? after, ulong atLeast) => keyspace.InTurnAsync(async () =>
    {
        var prefix = Keys.Outbox(stream, source);
        var entries = new List<string>();
        var events = new List<StreamEvent>();
        var hasMore = false;
        await foreach (var entry in keyspace.ScanSinceAsync(KeyInterval.Between(prefix + after, prefix + '~'), prefix, atLeast))
        {
            var next = EventValue.EventsOf(entry);
            var isTooLarge = entries.Count > 0 && StreamEvent.SizeOf(events.Concat(next)) > StreamLimits.PageBytes;
            if (isTooLarge || entries.Count == StreamLimits.OutboxEntriesPerCommit)
            {
                hasMore = true;
                break;
            }

            entries.Add(StoredValue.KeyOf(entry)[prefix.Length..]);
            events.AddRange(next);
        }

        return new OutboxPage(entries.Count == 0 ? null : new(new(source, [.. entries]), [.. events]), hasMore);
    });

    /// <summary>This needs no condition, because the entries are in the stream and their keys are never used again.</summary>
    /// <returns>The revision of the deletion.</returns>
    public async Task<ulong> DeleteOutboxAsync(OutboxReceipt receipt)
    {
        var prefix = Keys.Outbox(stream, receipt.Source);
        return (await keyspace.Queued.BatchAsync(receipt.Entries.Select(entry => Do.Delete(prefix + entry)))).Revision.Value;
    }

    // A scan that began before the last deleted record would have to pass all tombstones.
    private KeyInterval RetainedFrom(long number, StreamHead head) =>
        KeyInterval.Between(Keys.RecordsFrom(tag, Math.Max(number, head.Deleted.Number + 1)), Keys.RecordsFrom(tag, head.Last.Number + 1));

    private IEnumerable<WriteOperation> OperationsOf(Commit commit)
    {
        yield return Do.PutBytes(HeadKey, StoredValue.OfJson(commit.Head), commit.HeadLifetime);
        if (commit.Record is { } record)
        {
            yield return Do.PutBytes(Keys.Record(tag, record.Key), EventValue.Of(record.Start, record.Events));
        }

        if (commit.Before.Due is { } former && former != commit.Head.Due)
        {
            yield return Do.Delete(Keys.MarksAt(stream.Provider, former) + tag);
        }

        if (commit.Head.Due is { } due && due != commit.Before.Due)
        {
            yield return Do.PutBytes(Keys.MarksAt(stream.Provider, due) + tag, StoredValue.OfJson(new StreamAddress(stream.Text)));
        }

        foreach (var (id, subscription) in commit.Subscriptions)
        {
            var key = Keys.Subscription(tag, id);
            yield return subscription is null ? Do.Delete(key) : Do.PutBytes(key, StoredValue.OfJson(subscription));
        }

        foreach (var (header, poison) in commit.Parked)
        {
            yield return Do.PutBytes(Keys.Parked(tag, header.Subscription, header.Position), EventValue.Of(header, [poison]));
        }

        foreach (var deleted in commit.Deleted)
        {
            yield return Do.Delete(Keys.Record(tag, deleted));
        }
    }
}
