using System.Text;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// One revision for each shard, all read within a short time. A write that was acknowledged before <paramref name="From"/> is in these
/// revisions. A write that began after <paramref name="To"/> is not.
/// </summary>
/// <param name="From">When the first shard was asked.</param>
/// <param name="To">When the last shard had answered.</param>
/// <param name="IsExact">True if no shard has changed between the two. Then all revisions belong to the same moment.</param>
/// <param name="Revisions">For each keyspace, the revisions of its shards.</param>
internal sealed record CommonMoment(
    DateTimeOffset From, DateTimeOffset To, bool IsExact, IReadOnlyDictionary<string, WatchToken> Revisions)
{
    // Each round is a read of every shard. More rounds find a shorter time, or one without writes.
    private const int Rounds = 12;

    /// <summary>Reads the revisions of all shards several times, and returns the best result.</summary>
    /// <exception cref="BackupException">A shard did not answer.</exception>
    public static async Task<CommonMoment> FindAsync(
        IMultiDcClient client, IReadOnlyList<KeyspaceDescriptor> keyspaces, TimeSpan timeout, TimeProvider time,
        CancellationToken cancellationToken)
    {
        var keys = keyspaces.Select(static keyspace => (keyspace, KeyOfEachShard(keyspace))).ToArray();
        CommonMoment? best = null;
        CommonMoment? previous = null;
        for (var round = 0; round < Rounds; round++)
        {
            var next = await ReadAsync(client, keys, timeout, time, cancellationToken).ConfigureAwait(false);
            if (previous is not null && next.Revisions.All(pair => pair.Value.Equals(previous.Revisions[pair.Key])))
            {
                return new(previous.To, next.From, true, next.Revisions);
            }

            previous = next;
            best = best is null || next.To - next.From < best.To - best.From ? next : best;
        }

        return best!;
    }

    /// <summary>Reads the revisions of one keyspace's shards, once.</summary>
    /// <exception cref="BackupException">A shard did not answer.</exception>
    public static async Task<WatchToken> ReadRevisionsAsync(
        IMultiDcClient client, KeyspaceDescriptor keyspace, TimeSpan timeout, CancellationToken cancellationToken) =>
        (await ReadAsync(client, [(keyspace, KeyOfEachShard(keyspace))], timeout, TimeProvider.System, cancellationToken)
            .ConfigureAwait(false)).Revisions[keyspace.Name];

    /// <summary>A key of each shard, by number. It need not exist. Null: the shard can have no key.</summary>
    public static byte[]?[] KeyOfEachShard(KeyspaceDescriptor keyspace)
    {
        var keys = new byte[]?[keyspace.ShardCount];
        if (keyspace.Partitioning == Partitioning.Range)
        {
            for (var number = 1; number < keys.Length; number++)
            {
                keys[number] = keyspace.SplitPoints[number - 1].ToArray();
            }

            byte[] least = [0];
            keys[0] = keyspace.ShardOf(least).Number == 0 ? least : null;
            return keys;
        }

        for (var (left, candidate) = (keys.Length, 0); left > 0; candidate++)
        {
            var key = Encoding.ASCII.GetBytes($"{candidate}");
            ref var found = ref keys[keyspace.ShardOf(key).Number];
            left -= found is null ? 1 : 0;
            found ??= key;
        }

        return keys;
    }

    private static async Task<CommonMoment> ReadAsync(
        IMultiDcClient client, (KeyspaceDescriptor Keyspace, byte[]?[] Keys)[] all, TimeSpan timeout, TimeProvider time,
        CancellationToken cancellationToken)
    {
        var from = time.GetUtcNow();
        var revisions = await Task.WhenAll(all.Select(one => Task.WhenAll(one.Keys.Select(async key =>
            key is null ? default : await client.GetAsync(one.Keyspace.Name, key, ReadLevel.Linearizable, timeout, cancellationToken)
                .ConfigureAwait(false) switch
            {
                ReadServed served => served.Revision,
                ReadRejected rejected => throw BackupProblem.Of(one.Keyspace.Name, rejected.Reason, rejected.Detail),
                _ => throw new System.Diagnostics.UnreachableException(),
            })))).ConfigureAwait(false);
        return new(
            from, time.GetUtcNow(), false,
            all.Zip(revisions).ToDictionary(
                static one => one.First.Keyspace.Name,
                static one => WatchToken.OfAllShards(one.First.Keyspace.Group, one.Second)));
    }
}
