using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries.Operations;

/// <summary>Reads a keyspace for the inspector of a command or a silo.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="countLimit">Where counting stops. Null to count all keys.</param>
internal sealed class ClientKeyspace(MultiDcKeyspace keyspace, int? countLimit = null) : IInspectedKeyspace
{
    /// <summary>The lowest limit that still shows whether an index has too many marks.</summary>
    public const int EnoughMarks = TrackerRules.MaxMarks + 1;

    private readonly KeyspaceShards shards = new(keyspace);

    public async Task<KeyspaceDescriptor> DescribeAsync(CancellationToken cancellationToken) =>
        await shards.DescribeAsync(cancellationToken).ConfigureAwait(false);

    /// <inheritdoc/>
    /// <remarks>The keys show whole batches and transactions.</remarks>
    public IAsyncEnumerable<KeyValueEntry> ListAsync(string prefix, byte[]? after, CancellationToken cancellationToken)
    {
        var keys = KeyInterval.OfPrefix(prefix);
        if (after is not null)
        {
            keys = KeyInterval.Between((byte[])[.. after, 0], keys.Before);
        }

        return keyspace.Client.ScanSparselyAsync(keyspace.Name, keys, valuesOnlyOf: null, cancellationToken);
    }

    public Task<ShardPage> ReadShardAsync(ShardPageRequest request, CancellationToken cancellationToken) =>
        shards.ReadAsync(request, cancellationToken);

    public async Task<long> CountAsync(string prefix, CancellationToken cancellationToken)
    {
        if (countLimit is { } limit)
        {
            return await keyspace.Client.ScanWithoutValuesAsync(keyspace.Name, KeyInterval.OfPrefix(prefix), cancellationToken)
                .Take(limit).LongCountAsync(cancellationToken).ConfigureAwait(false);
        }

        return await keyspace.CountAsync(prefix, cancellationToken).ConfigureAwait(false);
    }
}
