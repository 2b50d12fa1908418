using System.Runtime.CompilerServices;
using System.Text;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>Addresses the single shards of a keyspace. Any thread may use it.</summary>
/// <param name="keyspace">Its reads are linearizable.</param>
internal sealed class KeyspaceShards(MultiDcKeyspace keyspace)
{
    private volatile KeyspaceDescriptor? known;

    public MultiDcKeyspace Keyspace => keyspace;

    /// <summary>The current shards, as far as this process knows. A rejected page makes the next call read the ring again.</summary>
    /// <exception cref="MultiDcRejectedException">The keyspace does not exist, or no datacenter answers.</exception>
    public async ValueTask<KeyspaceDescriptor> DescribeAsync(CancellationToken cancellationToken)
    {
        if (known is { } cached)
        {
            return cached;
        }

        var ring = await keyspace.Client.GetRingAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new Rejected(RejectionReason.Unavailable, "no datacenter is ready").ToException(keyspace.Name);
        if (!ring.TryGetKeyspace(keyspace.Name, out var found))
        {
            throw new Rejected(RejectionReason.UnknownKeyspace, $"there is no keyspace '{keyspace.Name}'").ToException(keyspace.Name);
        }

        return known = found;
    }

    /// <summary>Makes the next <see cref="DescribeAsync"/> read the ring.</summary>
    public void Forget() => known = null;

    /// <exception cref="MultiDcRejectedException">The page was not served.</exception>
    public async Task<ShardPage> ReadAsync(ShardPageRequest request, CancellationToken cancellationToken)
    {
        var page = await keyspace.Client.ScanShardAsync(request, null, cancellationToken).ConfigureAwait(false);
        if (page.Rejection is { } rejection)
        {
            Forget();
            throw rejection.ToException(keyspace.Name, Encoding.UTF8.GetString(request.Keys.From.Span));
        }

        return page;
    }

    /// <summary>All pages of a scan of one shard. There is at least one, which may be empty.</summary>
    public async IAsyncEnumerable<ShardPage> ReadAllAsync(
        ShardPageRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            var page = await ReadAsync(request, cancellationToken).ConfigureAwait(false);
            yield return page;
            if (!page.HasMore)
            {
                yield break;
            }

            request = request with { LastKey = page.Entries[^1].Key.ToArray() };
        }
    }

    /// <summary>Finds the first of the numbered keys that belongs to a shard. The keyspace must be partitioned by hash.</summary>
    public static string FindKeyIn(KeyspaceDescriptor descriptor, int shard, Func<int, string> keyOf) =>
        Enumerable.Range(0, int.MaxValue).Select(keyOf).First(key => descriptor.ShardOf(Encoding.UTF8.GetBytes(key)).Number == shard);
}
