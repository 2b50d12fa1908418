using System.Collections.Concurrent;
using MultiDc.Backup.Stores;

namespace MultiDc.Backup.Chains;

/// <summary>Deletes the chains of one system that later ones replace. The earlier of both clocks counts.</summary>
internal sealed class Retention(ChainWork work, TimeSpan keep)
{
    private const int DeletionsAtOnce = 8;

    // The lists of a busy keyspace take over 10 MB.
    private const int KeyspacesAtOnce = 2;

    // A policy can refuse a deletion for weeks. What replaces the chain is not read again at each attempt.
    private readonly ConcurrentDictionary<ChainName, (DateTimeOffset At, SegmentName Point, string? Damage)> verified = [];

    // One reading for each run, oldest first. They reach back as far as backups are kept.
    private readonly List<(DateTimeOffset Wall, long Timestamp)> readings = [(work.Time.GetUtcNow(), work.Time.GetTimestamp())];

    // The latest time that the service has given to a segment. One in the future would make all chains old.
    private DateTimeOffset now = DateTimeOffset.UnixEpoch;

    /// <summary>Deletes the newest segment first, and parts last. So whatever an interruption leaves is a whole chain.</summary>
    public static async Task DeleteAsync(Bucket bucket, ChainName chain, CancellationToken cancellationToken)
    {
        foreach (var item in Enumerable.Reverse(await bucket.ListAsync(chain.Log, cancellationToken).ConfigureAwait(false)))
        {
            await bucket.DeleteAsync(chain.Log + item.Name, cancellationToken).ConfigureAwait(false);
        }

        await Parallel.ForEachAsync(
            await bucket.ListAsync(chain.Parts, cancellationToken).ConfigureAwait(false),
            new ParallelOptions { MaxDegreeOfParallelism = DeletionsAtOnce, CancellationToken = cancellationToken },
            (item, stop) => new(bucket.DeleteAsync(chain.Parts + item.Name, stop))).ConfigureAwait(false);
    }

    /// <exception cref="BackupException">A chain stays that is due. The others were deleted.</exception>
    public async Task RunAsync(Func<ChainName, bool> isUsed, CancellationToken cancellationToken)
    {
        BackupException? problem = null;
        var keyspaces = await work.Bucket.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false);
        RecordClocks();
        var options = new ParallelOptions { MaxDegreeOfParallelism = KeyspacesAtOnce, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(keyspaces, options, async (keyspace, cancellationToken) =>
        {
            var chains = (await work.Bucket.ListLogsAsync(keyspace, cancellationToken).ConfigureAwait(false))
                .Where(chain => chain.Name.System == work.SystemId).ToList();
            lock (verified)
            {
                var latest = TimeWithoutForwardSteps();
                now = chains.SelectMany(static chain => chain.Segments).Select(static one => one.StoredAt.ToUniversalTime())
                    .Append(now).Where(at => at <= latest).Append(DateTimeOffset.UnixEpoch).Max();
            }

            foreach (var chain in chains.FindAll(chain => !isUsed(chain.Name)))
            {
                try
                {
                    if (await IsNeedlessAsync(chain, chains, cancellationToken).ConfigureAwait(false))
                    {
                        chains.Remove(chain);
                        await DeleteAsync(work.Bucket, chain.Name, cancellationToken).ConfigureAwait(false);
                        verified.TryRemove(chain.Name, out _);
                        work.Source.Progress.Notice($"{chain.Name} is deleted, because a later chain replaces it");
                    }
                }
                catch (BackupException exception)
                {
                    problem ??= exception;
                }
            }
        }).ConfigureAwait(false);

        if (problem is not null)
        {
            throw problem;
        }
    }

    private void RecordClocks()
    {
        readings.Add((work.Time.GetUtcNow(), work.Time.GetTimestamp()));
        while (readings.Count > 1 && work.Time.GetElapsedTime(readings[1].Timestamp) >= keep)
        {
            readings.RemoveAt(0);
        }
    }

    // A folder often has the writer's own clock, so a step forward would make all chains old by both clocks.
    // The step counts only when everything that was stored before it has really become old enough.
    private DateTimeOffset TimeWithoutForwardSteps() =>
        readings.Select(one => one.Wall + work.Time.GetElapsedTime(one.Timestamp)).Append(work.Time.GetUtcNow()).Min();

    private async Task<bool> IsNeedlessAsync(ListedChain chain, List<ListedChain> all, CancellationToken cancellationToken)
    {
        string? damage = null;
        foreach (var replacement in RetentionRule.FindReplacements(chain, all, now - keep))
        {
            // Some services go on listing an empty folder.
            if (chain.Segments.Count == 0)
            {
                return await work.Bucket.ListAsync(chain.Name.Parts, cancellationToken).ConfigureAwait(false) is [_, ..];
            }

            if ((damage = await FindDamageAsync(replacement, cancellationToken).ConfigureAwait(false)) is null)
            {
                return true;
            }
        }

        return damage is null ? false : throw new BackupException(BackupError.Damaged, $"{chain.Name} is kept, because {damage}");
    }

    private async Task<string?> FindDamageAsync(ChosenPoint point, CancellationToken cancellationToken)
    {
        if (verified.TryGetValue(point.Chain.Name, out var known) && known.Point.Number >= point.Segment.Number
            && (now - known.At).Duration() < TimeSpan.FromDays(1))
        {
            return known.Damage;
        }

        string? damage = null;
        try
        {
            await work.ReadBackAsync(() => Task.FromResult(point), cancellationToken).ConfigureAwait(false);
        }
        catch (BackupDamagedException exception)
        {
            damage = exception.Message;
        }

        verified[point.Chain.Name] = (now, point.Segment, damage);
        return damage;
    }
}
