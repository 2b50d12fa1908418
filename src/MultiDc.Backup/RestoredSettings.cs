using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// The settings of a keyspace that existed before the restore, such as one that the silos' configuration has created. If nobody has used
/// or altered it, it gets the policy of the backup. Otherwise it keeps its own, and the user is told what differs.
/// </summary>
internal sealed class RestoredSettings(IMultiDcClient client, Reporter progress)
{
    /// <summary>Call this when the keys are written, because they can be older than the limits.</summary>
    public async Task ApplyAsync(KeyspaceDescriptor backup, ExistingKeyspace existing, CancellationToken cancellationToken)
    {
        // A purpose that the operator has declared may correct that of the backup.
        var keyspace = existing.Keyspace;
        backup = backup with { Purpose = keyspace.Purpose is null ? backup.Purpose : null };
        if ((keyspace.Changed with { Name = backup.Name }).DescribeOther(backup) is { } other)
        {
            progress.Notice(
                $"{keyspace.Name}: it keeps its number of shards and its replicas, which are not those of the backup: {other}");
        }

        // The keyspace may have other replicas. What these cannot do must not keep it from getting the rest.
        var possible = backup with
        {
            PreferredLeaders = backup.PreferredLeaders.IsDefault ? [] : [.. backup.PreferredLeaders.Intersect(keyspace.FullDatacenters)],
            Survives = (keyspace with { Survives = backup.Survives }).DescribeProblem() is null ? backup.Survives : null,
            SplitAtBytes = (keyspace with { SplitAtBytes = backup.SplitAtBytes }).DescribeProblem() is null ? backup.SplitAtBytes : null,
            HasTransactions = backup.HasTransactions && !keyspace.HasRegisters,
            HasFollowerCommits = backup.HasFollowerCommits && !keyspace.HasRegisters,
            Purpose = (keyspace with { Purpose = backup.Purpose }).DescribeProblem() is null ? backup.Purpose : null,
            LeaderPolicy = keyspace.HasRegisters || backup.LeaderPolicy == LeaderPolicy.Auto ? null : backup.LeaderPolicy,
        };
        var wanted = PolicyOf(possible);
        if (PolicyOf(backup).Except(wanted).ToArray() is { Length: > 0 } impossible)
        {
            progress.Notice($"{keyspace.Name}: the backup had {string.Join(' ', impossible)}, which needs other replicas first");
        }

        var lacking = wanted.Except(PolicyOf(keyspace)).ToArray();
        if (lacking.Length == 0)
        {
            return;
        }

        var why = "it keeps its own policy";
        if (!existing.HasKeys && PolicyOf(keyspace with { HasTransactions = false, Purpose = null }).Length == 0)
        {
            var change = new KeyspaceChange
            {
                PreferredLeaders = possible.PreferredLeaders, ReadDefault = backup.ReadDefault, Survives = possible.Survives,
                MaxValueBytes = backup.MaxValueBytes, MaxShardBytes = backup.MaxShardBytes, TurnsTransactionsOn = possible.HasTransactions,
                LeaderPolicy = possible.LeaderPolicy, SplitAtBytes = possible.SplitAtBytes,
                FollowerCommits = possible.HasFollowerCommits ? true : null,
                Purpose = possible.Purpose,
            };
            var altered = await client.AlterKeyspaceAsync(keyspace.Name, change, cancellationToken).ConfigureAwait(false);
            if (altered is Applied)
            {
                progress.Notice($"{keyspace.Name}: it has the policy of the backup now: {string.Join(' ', wanted)}");
                return;
            }

            why = $"it cannot get the policy of the backup: {Outcomes.Describe(altered)}";
        }

        progress.Notice(
            $"{keyspace.Name}: {why}. To set what the backup had, run "
            + $"'multidc keyspace alter {keyspace.Name} {string.Join(' ', lacking)}'");
    }

    // As options of "multidc keyspace alter".
    private static string[] PolicyOf(KeyspaceDescriptor keyspace) => [.. new[]
    {
        !keyspace.PreferredLeaders.IsDefaultOrEmpty ? $"--leaders {string.Join(',', keyspace.PreferredLeaders)}"
            : keyspace.LeaderPolicy is { } policy and not LeaderPolicy.Auto ? $"--leaders {policy.ToString().ToLowerInvariant()}" : null,
        keyspace.ReadDefault is { } read ? $"--read {read}" : null,
        keyspace.MaxValueBytes is { } valueBytes ? $"--max-value {valueBytes}" : null,
        keyspace.MaxShardBytes is { } shardBytes ? $"--max-shard-bytes {shardBytes}" : null,
        keyspace.SplitAtBytes is { } splitBytes ? $"--split-at {splitBytes}" : null,
        keyspace.Survives is { } goal ? $"--survives {goal.ToString().ToLowerInvariant()}" : null,
        keyspace.HasTransactions ? "--transactions on" : null,
        keyspace.HasFollowerCommits ? "--follower-commits on" : null,
        keyspace.Purpose is { } purpose ? $"--purpose {purpose.ToString().ToLowerInvariant()}" : null,
    }.OfType<string>()];
}
