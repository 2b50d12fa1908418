using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Loading;

/// <summary>Finds out when the keys of a scan expire, with few requests and in bounded memory.</summary>
internal sealed class ExpiryReader(IMultiDcClient client, string keyspace, TimeSpan timeout, TimeProvider time)
{
    private const int MaxReadings = 10_000;

    // A shard's clock pauses during an election, and a lease can be renewed.
    private static readonly TimeSpan ReadingLifetime = TimeSpan.FromSeconds(5);

    // All times to live of a shard are deadlines on one clock, so they share a reading. Each lease has its own.
    private readonly Dictionary<(int Shard, LeaseId Lease), Reading> readings = [];
    private KeyspaceDescriptor? shards;
    private long readSince;

    /// <summary>Null if the key never expires. For a key with a lease, this is when the lease ends unless it is renewed.</summary>
    /// <exception cref="MultiDcUnavailableException">A request was not served.</exception>
    public async ValueTask<DateTimeOffset?> ReadAsync(KeyValueEntry entry, CancellationToken cancellationToken)
    {
        if (entry.Lease.IsNone)
        {
            return null;
        }

        if (shards is null || readings.Count == MaxReadings || time.GetElapsedTime(readSince) > ReadingLifetime)
        {
            shards = (await client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false))?.FirstOrDefault(one => one.Name == keyspace)
                ?? throw new MultiDcUnavailableException(RejectionReason.Unavailable, "no datacenter returned the keyspace");
            readings.Clear();
            readSince = time.GetTimestamp();
        }

        var isDeadline = KeyExpiry.IsDeadline(entry.Lease);
        var source = (shards.ShardOf(entry.Key.Span).Number, isDeadline ? default : entry.Lease);
        if (readings.TryGetValue(source, out var known))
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
        if (reply.Lease is not null || !isDeadline)
        {
            readings[source] = new(entry.Lease, end);
        }

        return end;
    }

    private readonly record struct Reading(LeaseId Lease, DateTimeOffset End);
}
