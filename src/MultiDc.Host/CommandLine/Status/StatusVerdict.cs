using MultiDc.CommandLine.Output;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Status;

/// <summary>
/// Whether the next silo may be stopped: every replica runs, follows the one leader of its shard, and has caught up, and every link
/// could be opened again. Then each shard survives as much as its replicas allow. What does not answer counts as missing. Pure.
/// </summary>
/// <param name="Reasons">Why it is not safe, in sentences for operators. Empty if it is.</param>
/// <param name="Weak">The keyspaces that stop without one of their datacenters, even if all replicas run.</param>
internal sealed record StatusVerdict(IReadOnlyList<string> Reasons, IReadOnlyList<string> Weak)
{
    private const int Named = 3;

    public bool IsSafe => Reasons.Count == 0;

    /// <summary>True if nothing is wrong but that replicas are behind. Under load they always are, by a moment.</summary>
    public bool IsOnlyBehind { get; private init; }

    /// <summary>The silos that are degraded or recovering. The system can be safe nevertheless.</summary>
    public IReadOnlyList<Degradation> Slow { get; private init; } = [];

    /// <param name="ring">The ring. Null if it is not known.</param>
    /// <param name="replicas">The answers of the replicas.</param>
    /// <param name="earlier">
    /// Their answers a moment before. A replica has caught up if it has applied what its leader had committed then.
    /// </param>
    public static StatusVerdict Of(RingSnapshot? ring, IReadOnlyList<ReplicaStatus> replicas, IReadOnlyList<ReplicaStatus> earlier)
    {
        // An acceptor has no followers, and is no shard that could lack a leader.
        var shards = ByShard(ByShard(replicas.Where(one => AcceptorStatus.Of(ring, one) is null)).SelectMany(DemoteReplacedLeaders));
        var commits = ByShard(earlier).Where(static shard => shard.Any(Leads))
            .ToDictionary(static shard => shard.Key, static shard => shard.Where(Leads).Max(static leader => leader.CommitIndex));
        var behind = shards.SelectMany(shard => shard.Where(Leads).Take(1).SelectMany(leader => shard.Where(one =>
            Runs(one) && one.Role != "Witness" && one.AppliedIndex < commits.GetValueOrDefault(shard.Key, leader.CommitIndex))));
        string[] wrong =
        [
            .. FindRefusedSilos(replicas),
            .. SlowSilos.DescribeHung(replicas), .. DescribeMissing(ring, replicas), .. DescribeAcceptors(ring, replicas),
            .. DescribeLeaders(shards), .. LinkProblem.Describe(LinksAtRisk.Find(replicas)),
        ];
        var fetching = replicas.Where(static one => one.IsFetchingHistory);
        string[] late =
        [
            .. Describe(behind.Union(FindLeftOut(shards)), "has not caught up", "have not caught up"),
            .. Describe(fetching, "is fetching its watch history", "are fetching their watch history"),
        ];
        string[] reasons = [.. wrong, .. late];
        var slow = SlowSilos.Find(replicas);
        if (reasons.Length > 0)
        {
            // A degraded silo is not a reason by itself, but it probably explains the others.
            reasons = [.. slow.Where(static one => !one.IsRecovering).Select(static one => one.Describe()), .. reasons];
        }

        return new(reasons, [.. FindWeak(ring, shards)]) { IsOnlyBehind = wrong.Length == 0 && late.Length > 0, Slow = slow };
    }

    /// <summary>The running silos that others refuse because of their release, in sentences for operators.</summary>
    public static IEnumerable<string> FindRefusedSilos(IEnumerable<ReplicaStatus> replicas) =>
        replicas.SelectMany(static one => one.Health?.RefusedSilos ?? []).Distinct();

    public override string ToString() =>
        !IsSafe ? $"not safe: {string.Join("; ", Reasons)}"
        : Weak.Count == 0 ? "safe: all replicas run and have caught up, so every shard survives the loss of any one datacenter"
        : $"safe: all replicas run and have caught up. But one datacenter has half or more of the replicas of {Name(Weak)}, "
            + "which would stop without it";

    // A leader whose disk hangs cannot record that it was replaced, so it keeps reporting its old role.
    private static IEnumerable<ReplicaStatus> DemoteReplacedLeaders(IEnumerable<ReplicaStatus> shard)
    {
        return shard.Select(one => IsReplaced(one) ? one with { Role = "Follower" } : one);

        bool IsReplaced(ReplicaStatus one) =>
            Leads(one) && SlowSilos.IsDegraded(one) && shard.Any(other => Leads(other) && other.Term > one.Term);
    }

    // A witness confirms writes in the place of a degraded follower, so the latest writes may be stored only by the leader.
    private static IEnumerable<ReplicaStatus> FindLeftOut(ILookup<ShardId, ReplicaStatus> shards) => shards
        .Where(static shard => shard.Any(static one => one.Role == "Witness")).SelectMany(static shard => shard)
        .Where(static one => Runs(one) && one is { Role: "Follower", Health.RefusesLeaders: true } && SlowSilos.IsDegraded(one));

    private static IEnumerable<string> DescribeMissing(RingSnapshot? ring, IReadOnlyList<ReplicaStatus> replicas)
    {
        var listed = replicas.Select(static one => one.Replica).ToHashSet();
        if (ring is null || listed.Contains(ReplicaStatus.Others))
        {
            yield return "no datacenter has returned the keyspaces, so their replicas are not known";
        }
        else
        {
            var unlisted =
                from keyspace in ring.AllGroups
                where Enumerable.Range(0, keyspace.ShardCount).Any(number =>
                    keyspace.Places.Any(place => !listed.Contains(ReplicaAddress.Of(keyspace.ShardAt(number), place).ToString())))
                select (ring.FindOwnerOf(keyspace.Group) ?? keyspace).Name;
            if (unlisted.Distinct().ToArray() is [_, ..] names)
            {
                yield return $"replicas of {Name(names)} are missing in the list";
            }
        }

        if (ring?.AllGroups.Where(static one => one.IsChangingReplicas).Select(static one => one.Name).ToArray() is [_, ..] changing)
        {
            yield return $"the replicas of {Name(changing)} are being changed";
        }

        var absent = replicas.Where(one => !Runs(one) && one.Replica != ReplicaStatus.Others && AcceptorStatus.Of(ring, one) is null);
        foreach (var same in absent.GroupBy(static one => one.State))
        {
            yield return Describe(same, $"is {same.Key}", $"are {same.Key}").Single();
        }
    }

    private static IEnumerable<string> DescribeAcceptors(RingSnapshot? ring, IReadOnlyList<ReplicaStatus> replicas)
    {
        AcceptorStatus[] present =
            [.. replicas.Select(one => AcceptorStatus.Of(ring, one)).OfType<AcceptorStatus>().Where(static one => !one.IsNext)];
        string[] stopped =
        [
            .. present.GroupBy(static one => one.Keyspace)
                .Where(static all => !Majority.Exists(
                    [.. all.Where(static one => one.Runs).Select(static one => new PresentMember(one.Address.Datacenter))],
                    all.Key.Datacenters.Length))
                .Select(static all => all.Key.Name),
        ];
        if (stopped.Length > 0)
        {
            yield return $"the registers of {Name(stopped)} have no majority of their acceptors";
        }

        if (present.Where(static one => one is { Runs: false, NeedsRebuild: false }).Select(static one => $"{one}").ToArray()
            is [_, ..] absent)
        {
            yield return Name(absent);
        }

        foreach (var lost in present.Where(static one => one.NeedsRebuild))
        {
            yield return $"{lost}: replace it with 'multidc keyspace rebuild {lost.Keyspace.Name}'";
        }

        foreach (var keyspace in (ring?.Keyspaces ?? []).Where(static one => one.NextAcceptors is not null))
        {
            yield return $"the rebuild of {keyspace.Name} has not finished: if it was interrupted, repeat it";
        }
    }

    private static IEnumerable<string> DescribeLeaders(ILookup<ShardId, ReplicaStatus> shards)
    {
        if (shards[ShardId.Ring].Where(Leads).Select(static one => one.Replica).ToArray() is [_, _, ..] rivals)
        {
            yield return $"the ring has {rivals.Length} leaders: {Name(rivals)}. If that lasts, their silos have founded different "
                + "systems, and do not have the same data: see \"A second system\" in docs/operate/grow.md";
        }

        foreach (var same in shards.Where(static shard => shard.Count(Leads) != 1).GroupBy(static shard => shard.Any(Leads)))
        {
            string[] names = [.. same.Select(static shard => shard.Key.ToString())];
            yield return $"{Counted.Of(names.Length, "shard")} {(names.Length == 1 ? "has" : "have")} "
                + $"{(same.Key ? "more than one leader" : "no leader")}: {Name(names)}";
        }

        var astray = shards.Where(static shard => shard.Count(Leads) == 1).SelectMany(static shard =>
        {
            var leader = shard.Single(Leads);
            return shard.Where(one => Runs(one) && (one.Term, one.LeaderPlace) != (leader.Term, leader.LeaderPlace));
        });
        foreach (var reason in Describe(astray, "does not follow its leader", "do not follow their leaders"))
        {
            yield return reason;
        }
    }

    private static IEnumerable<string> FindWeak(RingSnapshot? ring, ILookup<ShardId, ReplicaStatus> shards)
    {
        // The ring lists the places of its own shard only after they were changed.
        var groups = (ring?.Keyspaces ?? []).Select(static one => (one.Name, Places: one.Places.ToArray()))
            .Append((Name: ShardId.Ring.Keyspace, Places: [.. shards[ShardId.Ring].Select(static one => AddressOf(one)!.Value.Place)]));
        return groups.Where(static one => Majority.FindVitalDatacenter(one.Places) is not null).Select(static one => one.Name);
    }

    private static ILookup<ShardId, ReplicaStatus> ByShard(IEnumerable<ReplicaStatus> replicas) =>
        replicas.Where(static one => AddressOf(one) is not null).ToLookup(static one => AddressOf(one)!.Value.Shard);

    private static ReplicaAddress? AddressOf(ReplicaStatus one) => ReplicaAddress.TryParse(one.Replica, out var address) ? address : null;

    private static bool Runs(ReplicaStatus one) => one.State == "running";

    private static bool Leads(ReplicaStatus one) => Runs(one) && one.Role == "Leader";

    private static IEnumerable<string> Describe(IEnumerable<ReplicaStatus> replicas, string ofOne, string ofSeveral) =>
        replicas.Select(static one => one.Replica).ToArray() is [_, ..] names
            ? [$"{Counted.Of(names.Length, "replica")} {(names.Length == 1 ? ofOne : ofSeveral)}: {Name(names)}"]
            : [];

    private static string Name(IReadOnlyList<string> names) =>
        string.Join(", ", names.Take(Named)) + (names.Count > Named ? " and others" : "");
}
