using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.TestingHost.Cluster;

/// <summary>
/// Finds undelivered stream events. It reads the stored format itself, because a reference to MultiDc.OrleansStreams would load Orleans'
/// streaming into every test silo.
/// </summary>
internal sealed class StreamProgress(MultiDcKeyspace keyspace, ApplicationKeys keys, bool ignoreAbsent)
{
    /// <summary>Describes the work that remains.</summary>
    public async Task<List<string>> ListPendingAsync()
    {
        var pending = new List<string>();
        try
        {
            var before = await ReadHeadsAsync(pending);
            if (await keyspace.ScanPagedAsync($"{keys.AllStreams}outbox/").FirstOrDefaultAsync() is { } entry)
            {
                pending.Add($"the outbox entry {StoredValue.KeyOf(entry)} has not reached its stream");
            }

            // A scan is not a snapshot, so an event may have moved on to a stream that was already read.
            if (pending.Count == 0)
            {
                var after = await ReadHeadsAsync(pending);
                pending.AddRange(after.Except(before).Select(static head => $"stream {head.Stream} has new events"));
            }
        }
        catch (MultiDcUnavailableException outage)
        {
            pending.Add(outage.Message);
        }

        return pending;
    }

    // Each head is directly followed by its subscriptions.
    private async Task<List<Head>> ReadHeadsAsync(List<string> pending)
    {
        var heads = new List<Head>();
        await foreach (var entry in keyspace.ScanPagedAsync($"{keys.AllStreams}heads/"))
        {
            if (entry.Key.Span.EndsWith("/"u8))
            {
                heads.Add(StoredValue.JsonOf<Head>(entry));
                continue;
            }

            var one = StoredValue.JsonOf<Subscription>(entry);
            var hasWork = one.Cursor.Precedes(heads[^1].Last) || one.Unreported is not null;
            if (hasWork && !(ignoreAbsent && one.IsAbsent))
            {
                pending.Add($"subscriber {one.Subscriber.Consumer} of stream {heads[^1].Stream} is {(one.IsAbsent ? "absent" : "behind")}");
            }
        }

        return heads;
    }

    private sealed record Position(long Number, int Index)
    {
        public bool Precedes(Position other) => Number == other.Number ? Index < other.Index : Number < other.Number;
    }

    private sealed record Head(string Stream, Position Last);

    private sealed record Subscriber(string Consumer);

    private sealed record Subscription(Subscriber Subscriber, Position Cursor, bool IsAbsent = false, Position? Unreported = null);
}
