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

    /// <summary>The moment of the keyspaces with transactions. They are exact together, whatever the others are. Null: none has.</summary>
    public DateTimeOffset? CutAt { get; init; }

    /// <summary>
    /// Finds an exact cut of the keyspaces with transactions. Reads the revisions of all others several times, and takes the best result.
    /// </summary>
    /// <exception cref="BackupException">A shard did not answer, or there is no exact cut.</exception>
    public static async Task<CommonMoment> FindAsync(
        IMultiDcClient client, IReadOnlyList<KeyspaceDescriptor> keyspaces, TimeSpan timeout, TimeProvider time,
        CancellationToken cancellationToken)
    {
        var keys = keyspaces.Where(static keyspace => !keyspace.HasTransactions)
            .Select(static keyspace => (keyspace, KeyOfEachShard(keyspace))).ToArray();
        var previous = await ReadAsync(client, keys, timeout, time, cancellationToken).ConfigureAwait(false);
        var best = previous;
        var cut = await FindCutAsync(client, [.. keyspaces.Where(static one => one.HasTransactions)], timeout, cancellationToken)
            .ConfigureAwait(false);
        for (var round = 1; round < Rounds; round++)
        {
            var next = await ReadAsync(client, keys, timeout, time, cancellationToken).ConfigureAwait(false);
            if (next.Revisions.All(pair => pair.Value.Equals(previous.Revisions[pair.Key])))
            {
                // If the others have not changed around the cut, its moment is theirs too.
                return cut is not null && round == 1 ? cut with { Revisions = cut.Revisions.Concat(next.Revisions).ToDictionary() }
                    : new CommonMoment(previous.To, next.From, true, next.Revisions).With(cut);
            }

            previous = next;
            best = next.To - next.From < best.To - best.From ? next : best;
        }

        return best.With(cut);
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

    private CommonMoment With(CommonMoment? cut) => cut is null ? this : cut with
    {
        From = From < cut.From ? From : cut.From, To = To > cut.To ? To : cut.To, IsExact = false,
        Revisions = Revisions.Concat(cut.Revisions).ToDictionary(),
    };

    private static async Task<CommonMoment?> FindCutAsync(
        IMultiDcClient client, KeyspaceDescriptor[] keyspaces, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (keyspaces.Length == 0)
        {
            return null;
        }

        var names = Array.ConvertAll(keyspaces, static keyspace => keyspace.Name);
        var cut = await client.FindCutAsync(names, timeout, cancellationToken).ConfigureAwait(false);
        if (cut.Rejection is { } rejection)
        {
            throw new BackupException(
                BackupProblem.ErrorOf(rejection.Reason),
                $"the backup of {string.Join(", ", names)} must be a consistent snapshot, because of transactions: "
                    + Outcomes.Describe(rejection.Reason, rejection.Detail));
        }

        return keyspaces.Where((keyspace, at) => cut.Revisions[at].Keyspace != keyspace.Group).FirstOrDefault() is { } gone
            ? throw BackupProblem.Of(gone.Name, RejectionReason.UnknownKeyspace, "it was dropped and created again")
            : new(cut.At, cut.At, true, names.Zip(cut.Revisions).ToDictionary()) { CutAt = cut.At };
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
