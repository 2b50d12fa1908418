using System.Text;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>One revision for each shard of some keyspaces, such that all keys were as at these revisions at one instant.</summary>
/// <param name="At">The instant.</param>
/// <param name="Revisions">For each name, the revisions of the shards that have it now. After a split, those are other shards.</param>
/// <param name="LastChanges">For each keyspace, revisions with the same keys and values. They change only if it is written.</param>
internal sealed record CommonMoment(
    DateTimeOffset At, IReadOnlyDictionary<string, WatchToken> Revisions, IReadOnlyDictionary<string, WatchToken> LastChanges)
{
    /// <summary>Finds an instant. If keys keep changing, that pauses the writes of these keyspaces for a few round trips.</summary>
    /// <exception cref="BackupException">A shard did not answer, or there is no exact cut.</exception>
    public static async Task<CommonMoment> FindAsync(
        IMultiDcClient client, IReadOnlyList<KeyspaceDescriptor> keyspaces, TimeSpan timeout, TimeProvider time,
        CancellationToken cancellationToken)
    {
        string[] names = [.. keyspaces.Select(static keyspace => keyspace.Name)];
        var from = time.GetUtcNow();
        var cut = names.Length == 0
            ? new([], from)
            : await client.FindCutAsync(names, timeout, cancellationToken).ConfigureAwait(false);
        if (cut.Rejection is { } rejection)
        {
            throw new BackupException(
                BackupProblem.ErrorOf(rejection.Reason),
                $"the backup of {string.Join(", ", names)} must be a consistent snapshot: "
                    + Outcomes.Describe(rejection.Reason, rejection.Detail));
        }

        // The client may have another clock than the backup.
        var to = time.GetUtcNow();
        var at = cut.At >= from && cut.At <= to ? cut.At : to;
        return new(at, names.Zip(cut.Revisions).ToDictionary(), names.Zip(cut.LastChanges ?? cut.Revisions).ToDictionary());
    }

    /// <summary>Reads the revisions of one keyspace's shards, each at its own moment.</summary>
    /// <exception cref="BackupException">A shard did not answer.</exception>
    public static async Task<WatchToken> ReadRevisionsAsync(
        IMultiDcClient client, KeyspaceDescriptor keyspace, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var revisions = await Task.WhenAll(KeyOfEachShard(keyspace).Select(ReadAsync)).ConfigureAwait(false);
        return WatchToken.OfAllShards(keyspace.Group, revisions);

        async Task<Revision> ReadAsync(byte[]? key)
        {
            if (key is null)
            {
                return default;
            }

            var read = await client.GetAsync(keyspace.Name, key, ReadLevel.Linearizable, timeout, cancellationToken).ConfigureAwait(false);
            return read is ReadRejected rejected
                ? throw BackupProblem.Of(keyspace.Name, rejected.Reason, rejected.Detail)
                : ((ReadServed)read).Revision;
        }
    }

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
}
