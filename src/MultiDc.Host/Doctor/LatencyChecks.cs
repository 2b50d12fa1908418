using MultiDc.Ring;

namespace MultiDc.Host.Doctor;

/// <summary>Options that would save round trips between datacenters.</summary>
internal static class LatencyChecks
{
    // With more voters, the leader and one follower are not a majority.
    private const int MaxVoters = 3;

    private static readonly TimeSpan Far = TimeSpan.FromMilliseconds(20);

    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        KeyspaceDescriptor[] slower = [.. (facts.Ring?.Keyspaces ?? []).Where(keyspace => CouldUseFollowerCommits(facts, keyspace))];
        if (slower.Length > 0)
        {
            yield return new(
                Severity.Note, Check.Latency,
                $"Follower commits are off in {Examination.Name([.. slower.Select(static one => one.Name)])}, so writes from outside the "
                + "leader's datacenter take two round trips instead of one",
                facts.Command($"keyspace alter {slower[0].Name} --follower-commits on") + "    # no gain with MultiDc:LeaderLeases");
        }
    }

    private static bool CouldUseFollowerCommits(SystemFacts facts, KeyspaceDescriptor keyspace)
    {
        if (keyspace.HasFollowerCommits || keyspace.HasRegisters || keyspace.Places.Length > MaxVoters
            || Names.IsSystemKeyspace(keyspace.Name))
        {
            return false;
        }

        // Two datacenters are at least as far apart as their distances from here differ.
        TimeSpan?[] distances =
            [.. facts.Datacenters.Where(one => keyspace.FullDatacenters.Contains(one.Name)).Select(static one => one.Distance)];
        return distances.Max() - distances.Min() >= Far;
    }
}
