using MultiDc.CommandLine;
using MultiDc.CommandLine.Status;
using MultiDc.Ring;

namespace MultiDc.Host.Doctor;

/// <summary>Whether keyspaces have enough shards.</summary>
internal static class ShardChecks
{
    // A larger shard takes minutes to move or refill.
    private const long LargeBytes = 2_000_000_000;

    // A smaller one gains little from a silo of its own.
    private const long NotableBytes = 100_000_000;

    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        var sizes = facts.Replicas.Where(static one => one.Bytes is not null).GroupBy(static one => SurvivalChecks.AddressOf(one).Shard)
            .ToLookup(static shard => shard.Key.Keyspace, static shard => shard.Max(static one => one.Bytes!.Value));
        var stalls = facts.Silos.SelectMany(static silo => silo.Usage.StalledSplits ?? [])
            .ToLookup(static stall => stall.Keyspace, static stall => stall.Error);
        foreach (var keyspace in facts.Ring?.Keyspaces ?? [])
        {
            var (name, count, isHashed) = (keyspace.Name, keyspace.ShardCount, keyspace.Partitioning == Partitioning.Hash);

            // More hashed shards do not help one huge tag, but a split point helps one huge range.
            var bytes = sizes[keyspace.Group].OrderDescending().ElementAtOrDefault(isHashed ? count / 2 : 0);
            var silos = keyspace.FullDatacenters.Max(one => facts.Silos.Count(silo => silo.Datacenter == one) / keyspace.ReplicasIn(one));
            var factor = Math.Min(KeyspaceDescriptor.MaxShardCount / count, Math.Max(2 * bytes / LargeBytes, (silos + count - 1) / count));
            if (keyspace.IsRestoring)
            {
                yield return OfRestore(facts, keyspace);
            }

            if (keyspace.Split is { } stalled && stalls[name].FirstOrDefault() is { } error)
            {
                yield return new(
                    Severity.Warning, Check.Shards, $"The split of keyspace {name} is stalled: {error}",
                    stalled.Phase == SplitPhase.Copying
                        ? facts.Command($"keyspace split {name} --cancel") + "    # only if you cannot fix the cause"
                        : facts.Command("status"));
            }
            else if (keyspace.Split is { Phase: SplitPhase.Copying } split)
            {
                yield return new(
                    Severity.Note, Check.Shards,
                    $"Keyspace {name} is being split into {split.ShardCount} shards, and needs twice its usual disk space",
                    facts.Command($"keyspace split {name} --cancel") + "    # only if it does not finish");
            }
            else if (factor >= 2 && bytes >= NotableBytes)
            {
                yield return new(
                    Severity.Note, Check.Shards,
                    bytes >= LargeBytes ? $"Shards of keyspace {name} hold {ByteCount.Describe(bytes)}, so moving or rebuilding a replica "
                        + "takes a long time"
                        : $"Keyspace {name} has too few shards to use all silos of a datacenter",
                    facts.Command($"keyspace split {name} {(isHashed ? $"--shards {factor * count}" : "--split KEY")}"));
            }
        }
    }

    private static Finding OfRestore(SystemFacts facts, KeyspaceDescriptor keyspace)
    {
        var source = RestoreSource.Of(keyspace.Restore);
        var names = source?.Keyspace is { } original ? $"{Shown.Argument(original)} --as {keyspace.Name}" : keyspace.Name;
        var backup = Shown.Argument(source?.Backup ?? "ID");
        var resume = facts.Command($"backup restore ADDRESS --keyspace {names} --overwrite --backup {backup}");
        var giveUp = facts.Command($"keyspace alter {keyspace.Name} --end-restore");
        return new(
            Severity.Critical, Check.Shards,
            $"Keyspace {keyspace.Name} {RestoreText.Describe(keyspace)}. If that was interrupted, resume it with the backup's address or "
            + "folder, and its --key-file if it has one",
            $"{resume}    # or give up, and serve what is restored so far: '{giveUp}'");
    }
}
