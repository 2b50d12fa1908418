using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>Something that has changed in the system.</summary>
/// <param name="At">When this silo noticed it.</param>
/// <param name="Text">What, in a sentence for operators.</param>
/// <param name="IsLoss">True if something was lost, false if it was a plain change or came back.</param>
internal sealed record SystemEvent(DateTimeOffset At, string Text, bool IsLoss);

/// <summary>Finds out what has changed between two pictures of the system.</summary>
internal static class SystemEvents
{
    // Many shards change together when a silo or datacenter fails. They get one line.
    private const int NamedShards = 3;

    public static IEnumerable<SystemEvent> Between(SystemPicture before, SystemPicture now)
    {
        var at = now.At;
        foreach (var datacenter in now.Datacenters)
        {
            var earlier = before.Datacenters.FirstOrDefault(one => one.Name == datacenter.Name);
            if (earlier is null)
            {
                yield return new(at, $"datacenter {datacenter.Name} was added", false);
            }
            else if (datacenter.Report is null != earlier.Report is null)
            {
                var isLost = datacenter.Report is null;
                yield return new(at, $"datacenter {datacenter.Name} {(isLost ? "does not answer" : "answers again")}", isLost);
            }
            else if (datacenter.Report is { } report)
            {
                var (old, present) = (SilosOf(earlier.Report!), SilosOf(report));
                foreach (var silo in old.Except(present))
                {
                    yield return new(at, $"silo {silo} of {datacenter.Name} does not answer", true);
                }

                foreach (var silo in present.Except(old))
                {
                    yield return new(at, $"silo {silo} of {datacenter.Name} answers", false);
                }

                foreach (var ended in earlier.Report!.Moves.ExceptBy(
                    report.Moves.Select(static move => move.Replica), static move => move.Replica))
                {
                    yield return new(at, $"the move of replica {ended.Replica} to {ended.To ?? "a lost silo"} has ended", false);
                }

                foreach (var begun in report.Moves.ExceptBy(
                    earlier.Report!.Moves.Select(static move => move.Replica), static move => move.Replica))
                {
                    yield return new(
                        at, $"replica {begun.Replica} moves from {begun.From ?? "a lost silo"} to {begun.To ?? "a lost silo"}", false);
                }
            }
        }

        foreach (var gone in before.Datacenters.Where(one => now.Datacenters.All(datacenter => datacenter.Name != one.Name)))
        {
            yield return new(at, $"datacenter {gone.Name} was removed", false);
        }

        if (ReferenceEquals(before.Table, now.Table))
        {
            yield break;
        }

        var leaders = before.Shards.ToDictionary(static shard => shard.Id, static shard => shard.Leader?.Datacenter);
        var changes = now.Shards
            .Where(shard => leaders.TryGetValue(shard.Id, out var earlier) && earlier != shard.Leader?.Datacenter)
            .GroupBy(shard => (From: leaders[shard.Id], To: shard.Leader?.Datacenter));
        foreach (var change in changes)
        {
            yield return new(
                at, Describe([.. change.Select(static shard => shard.Name)], change.Key.From, change.Key.To), change.Key.To is null);
        }
    }

    private static string Describe(string[] shards, DatacenterId? from, DatacenterId? to)
    {
        var which = shards.Length <= NamedShards ? string.Join(", ", shards) : $"{shards.Length} shards";
        var (have, are) = shards.Length == 1 ? ("has", "is") : ("have", "are");
        return to is null ? $"{which} {have} no leader" : $"{which} {are} led by {to}{(from is null ? "" : $" instead of {from}")}";
    }

    private static IEnumerable<string> SilosOf(DatacenterReport report) => report.Silos.Select(static silo => silo.Name);
}
