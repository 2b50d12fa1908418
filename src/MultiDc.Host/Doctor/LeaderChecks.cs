using MultiDc.CommandLine.Output;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Host.Doctor;

/// <summary>Where the leaders are.</summary>
internal static class LeaderChecks
{
    public const string Leader = "Leader";

    // With few shards, chance puts all leaders in one place.
    private const int FewestShards = 4;

    // From here on, leaders in one datacenter save much processor time.
    private const int ManyShards = 8;

    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        if (facts.Ring is not { } ring)
        {
            yield break;
        }

        // After an election, the former leader may still believe that it leads.
        var leaders = facts.Replicas.Where(static one => one.State == "running" && one.Role == Leader)
            .Select(static one => (Address: SurvivalChecks.AddressOf(one), Status: one))
            .GroupBy(static one => one.Address.Shard).Select(static shard => shard.MaxBy(static one => one.Status.Term))
            .ToLookup(static one => one.Address.Shard.Keyspace, static one => (one.Address.Shard, one.Address.Datacenter, one.Status.Silo));
        foreach (var keyspace in ring.Keyspaces)
        {
            if (BestOf(facts, keyspace) is not { } best)
            {
                continue;
            }

            // Other checks report the replicas that cannot lead, because they do not run or their silo is slow.
            var able = facts.Replicas.Where(static one => one.State == "running" && one.Leader is not null && !RefusesLeaders(one))
                .Select(SurvivalChecks.AddressOf).Where(one => one.Datacenter == best).Select(static one => one.Shard).ToHashSet();
            DatacenterId[] elsewhere =
            [
                .. leaders[keyspace.Group].Where(one => one.Datacenter != best && able.Contains(one.Shard))
                    .Select(static one => one.Datacenter),
            ];
            if (elsewhere.Length > 0)
            {
                var places = string.Join(" and ", elsewhere.Distinct().Order());
                yield return new(
                    Severity.Warning, Check.Leaders,
                    $"{elsewhere.Length} of {Counted.Of(keyspace.ShardCount, "shard")} of keyspace {keyspace.Name} "
                    + $"{(elsewhere.Length == 1 ? "is" : "are")} led from {places}, and should be led from {best}",
                    $"Wait a minute, because leaders move automatically. If they do not, '{facts.Command("status")}' shows which replicas "
                    + $"in {best} are behind");
            }
        }

        // The leaders cannot be where they belong while they avoid a slow silo.
        if (facts.Replicas.Any(RefusesLeaders))
        {
            yield break;
        }

        // Those that may lead anywhere.
        KeyspaceDescriptor[] unbound =
        [
            .. ring.Keyspaces.Where(static one =>
                one is { HasRegisters: false, PreferredLeaders.IsDefaultOrEmpty: true, FullDatacenters.Length: > 1 }),
        ];
        var haveSilosPreference = facts.Datacenters.Any(static one => one.System is { PreferredLeaders.IsDefaultOrEmpty: false });
        if (!haveSilosPreference && unbound.FirstOrDefault(one => one.LeaderPolicy is null
            && one.ShardCount >= ManyShards && leaders[one.Group].DistinctBy(static leader => leader.Datacenter).Count() > 1) is { } spread)
        {
            yield return new(
                Severity.Note, Check.Leaders,
                $"The {spread.ShardCount} shards of keyspace {spread.Name} are led from several datacenters. Leading them from one "
                + "datacenter uses less CPU, but all of them pause if that datacenter is lost",
                facts.Command($"keyspace alter {spread.Name} --leaders auto") + "    # leaders gather where clients wait least");
        }

        (ShardId Shard, DatacenterId Datacenter, string Silo)[] free = [.. unbound.SelectMany(one => leaders[one.Group])];
        if (free.Length >= FewestShards && free.Select(static one => one.Silo).Distinct().Count() == 1
            && facts.Silos.Count(one => one.Datacenter == free[0].Datacenter) > 1)
        {
            yield return new(
                Severity.Warning, Check.Leaders,
                $"Silo {free[0].Silo} leads all {free.Length} shards: if it is lost, all writes pause, and it alone does the work",
                facts.Datacenters.Any(one => one.Name == free[0].Datacenter && one.Balance is { IsOn: true })
                    ? $"{facts.Command($"balance {free[0].Datacenter}")}    # shows what moves, and what is stuck"
                    : facts.Command($"balance on {free[0].Datacenter}"));
        }
        else if (!haveSilosPreference && free.Length >= FewestShards && free.Select(static one => one.Datacenter).Distinct().Count() == 1
            && facts.Datacenters.Count(static one => one.IsUp) > 1 && unbound.All(static one => one.LeaderPolicy is null))
        {
            var others = unbound[0].FullDatacenters.OrderBy(one => one == free[0].Datacenter ? 1 : 0);
            yield return new(
                Severity.Note, Check.Leaders,
                $"{free[0].Datacenter} leads all {free.Length} shards: if it is lost, all writes pause until new leaders are elected",
                facts.Command($"keyspace alter {unbound[0].Name} --leaders {string.Join(',', others)}")
                + "    # in order of preference. Do this for some of the keyspaces");
        }
    }

    private static bool RefusesLeaders(ReplicaStatus replica) => replica.Health is { RefusesLeaders: true };

    /// <summary>The datacenter that should lead now. Null: any.</summary>
    private static DatacenterId? BestOf(SystemFacts facts, KeyspaceDescriptor keyspace)
    {
        foreach (var preferred in keyspace.PreferredLeaders.IsDefault ? [] : keyspace.PreferredLeaders)
        {
            if (facts.Datacenters.Any(one => one.Name == preferred && one.IsUp))
            {
                return preferred;
            }
        }

        return null;
    }
}
