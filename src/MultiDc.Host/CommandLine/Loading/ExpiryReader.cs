using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Loading;

/// <summary>Finds out when the keys of a scan expire, with few requests.</summary>
internal sealed class ExpiryReader(IMultiDcClient client, string keyspace, TimeSpan timeout, TimeProvider time)
{
    // A shard's clock pauses during an election.
    private static readonly TimeSpan ReadingLifetime = TimeSpan.FromSeconds(5);

    // All times to live of a shard are deadlines on one clock, so they share a reading.
    private readonly Dictionary<int, Reading> readings = [];
    private KeyspaceDescriptor? shards;
    private long readSince;

    /// <summary>Returns the text for the <see cref="ExpiryColumn"/>, which is empty if the key never expires.</summary>
    /// <exception cref="MultiDcUnavailableException">A request was not served.</exception>
    public async ValueTask<string> ReadAsync(KeyValueEntry entry, CancellationToken cancellationToken)
    {
        if (entry.Lease.IsNone)
        {
            return "";
        }

        return KeyExpiry.IsDeadline(entry.Lease)
            ? ExpiryColumn.Format(await ReadEndAsync(entry, cancellationToken).ConfigureAwait(false))
            : ExpiryColumn.OfLease;
    }

    private async ValueTask<DateTimeOffset> ReadEndAsync(KeyValueEntry entry, CancellationToken cancellationToken)
    {
        if (shards is null || time.GetElapsedTime(readSince) > ReadingLifetime)
        {
            shards = (await client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false))?.FirstOrDefault(one => one.Name == keyspace)
                ?? throw new MultiDcUnavailableException(RejectionReason.Unavailable, "no datacenter returned the keyspace");
            readings.Clear();
            readSince = time.GetTimestamp();
        }

        var shard = shards.ShardOf(entry.Key.Span).Number;
        if (readings.TryGetValue(shard, out var known))
        {
            return known.End.AddMilliseconds((long)entry.Lease.Value - (long)known.Lease.Value);
        }

        var reply = await client.GetLeaseAsync(keyspace, entry.Key, entry.Lease, timeout, cancellationToken).ConfigureAwait(false);
        if (reply.Rejection is { } rejection)
        {
            throw new MultiDcUnavailableException(rejection.Reason, rejection.Detail);
        }

        // A deadline that has passed says nothing about the clock.
        var end = time.GetUtcNow() + (reply.Lease?.Remaining ?? TimeSpan.Zero);
        if (reply.Lease is not null)
        {
            readings[shard] = new(entry.Lease, end);
        }

        return end;
    }

    private readonly record struct Reading(LeaseId Lease, DateTimeOffset End);
}
