using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>Whether every shard survives the loss of any one datacenter now. Pure: it follows from what the silos report.</summary>
/// <param name="Survives">True if it does.</param>
/// <param name="Reasons">Why not, in sentences for operators. Empty if it does.</param>
/// <param name="Losable">The datacenters without which every shard goes on now.</param>
internal sealed record SurvivalVerdict(bool Survives, ImmutableArray<string> Reasons, ImmutableArray<DatacenterId> Losable)
{
    private const int NamedShards = 3;

    public static SurvivalVerdict Of(SystemPicture picture)
    {
        if (picture.Ring.Version == default)
        {
            return new(false, ["this silo does not know the keyspaces yet"], []);
        }

        ImmutableArray<DatacenterId> losable =
        [
            .. picture.Datacenters.Select(static datacenter => datacenter.Name)
                .Where(lost => picture.Table.StoppedWithout(lost) == 0),
        ];
        ImmutableArray<string> linksAtRisk = [.. picture.LinksAtRisk];
        return losable.Length == picture.Datacenters.Length && losable.Length > 1
            ? new(linksAtRisk.IsEmpty, linksAtRisk, losable)
            : new(false, [.. Explain(picture, losable), .. linksAtRisk], losable);
    }

    private static IEnumerable<string> Explain(SystemPicture picture, ImmutableArray<DatacenterId> losable)
    {
        if (picture.Datacenters.Length == 1)
        {
            yield return $"{picture.Datacenters[0].Name} is the only datacenter";
            yield break;
        }

        foreach (var datacenter in picture.Datacenters.Where(static datacenter => datacenter.Report is null))
        {
            yield return $"datacenter {datacenter.Name} does not answer{(datacenter.Trouble is { } trouble ? $": {trouble}" : "")}";
        }

        foreach (var verdict in picture.Verdicts.Where(static verdict => !verdict.IsRecovering))
        {
            yield return $"silo {verdict.Describe()}";
        }

        foreach (var (datacenter, silo) in picture.Silos.Where(static at => at.Silo.Problem is not null))
        {
            yield return $"silo {silo.Name} of {datacenter}: {silo.Problem}";
        }

        foreach (var (one, other) in picture.Cuts.Where(static cut => cut.Item1.CompareTo(cut.Item2) < 0))
        {
            yield return $"datacenters {one} and {other} do not reach each other";
        }

        var leaderless = picture.Shards.Where(static shard => !shard.GoesOnWithout(null)).ToArray();
        if (leaderless.Length > 0)
        {
            yield return $"{Count(leaderless.Length, "shard")} cannot serve now: {Name(leaderless)}";
        }

        // What the number of replicas allows at best, whatever runs.
        var weak = picture.Ring.Keyspaces.Concat(picture.Ring.RingShard is { } own ? [own] : [])
            .Select(static keyspace => (Keyspace: keyspace, Why: DescribeWeakness(keyspace.Changed)))
            .Where(static one => one.Why is not null).ToArray();
        foreach (var (keyspace, why) in weak)
        {
            yield return $"keyspace {keyspace.Name} {why}";
        }

        // A datacenter that answers can still lack replicas.
        var known = weak.Select(static one => one.Keyspace.Group).ToHashSet();
        var incomplete = picture.Shards
            .Where(shard => !known.Contains(shard.Id.Keyspace) && shard.GoesOnWithout(null) && LacksReplica(picture, shard)).ToArray();
        if (incomplete.Length > 0)
        {
            var lack = incomplete.Length == 1 ? "lacks" : "lack";
            yield return $"{Count(incomplete.Length, "shard")} {lack} a replica that runs: {Name(incomplete)}";
        }

        foreach (var shard in picture.Shards.Where(static shard => shard.HasRegisters))
        {
            var answering = picture.Datacenters.Where(static one => one.Report is not null).Select(static one => one.Name);
            if (shard.Keyspace!.Datacenters.Intersect(answering).Except(shard.Acceptors).ToArray() is [_, ..] lacking)
            {
                yield return $"keyspace {shard.Keyspace.Name} lacks an acceptor in {string.Join(", ", lacking)}: if its store is lost or "
                    + $"was rolled back, run 'multidc keyspace rebuild {shard.Keyspace.Name}'";
            }
        }

        var late = picture.Shards.Where(static shard => shard.Replicas.Any(shard.IsBehind)).ToArray();
        if (late.Length > 0)
        {
            yield return $"{Count(late.Length, "shard")} {(late.Length == 1 ? "has" : "have")} a replica that catches up: {Name(late)}";
        }

        foreach (var datacenter in picture.Datacenters.Where(one => one.Report is not null && !losable.Contains(one.Name)))
        {
            var stopped = Count(picture.Table.StoppedWithout(datacenter.Name), "shard");
            yield return $"without {datacenter.Name}, {stopped} of {picture.Shards.Count} would stop";
        }
    }

    // Not those in datacenters that do not answer, which are told of already.
    private static bool LacksReplica(SystemPicture picture, ShardPicture shard) =>
        shard.Leader is { Report: var group } && group.FormerVoters == 0
        && shard.Replicas.Count(static replica => replica.Is(GroupPart.Voter) && replica.Is(GroupPart.HasLeader)) < group.Voters
        && picture.Datacenters.Where(static datacenter => datacenter.Report is not null).Any(datacenter =>
            (shard.Keyspace?.ReplicasIn(datacenter.Name) ?? 1) > shard.Replicas.Count(replica => replica.Datacenter == datacenter.Name));

    private static string? DescribeWeakness(KeyspaceDescriptor keyspace)
    {
        var all = keyspace.Datacenters.Sum(keyspace.ReplicasIn);
        return keyspace.Datacenters.Length < 3
                ? $"has replicas in {Count(keyspace.Datacenters.Length, "datacenter")}, and needs three to survive the loss of one"
            : Majority.FindVitalDatacenter(keyspace.Places) is { } heavy
                ? $"has {keyspace.ReplicasIn(heavy)} of {all} replicas in {heavy}, so no majority would remain without it"
            : null;
    }

    private static string Name(IReadOnlyCollection<ShardPicture> shards) =>
        string.Join(", ", shards.Take(NamedShards).Select(static shard => shard.Name)) + (shards.Count > NamedShards ? " and others" : "");

    private static string Count(int number, string what) => $"{number} {what}{(number == 1 ? "" : "s")}";
}
