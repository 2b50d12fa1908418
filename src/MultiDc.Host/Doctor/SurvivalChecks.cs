using System.Collections.Immutable;
using MultiDc.CommandLine.Output;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Host.Doctor;

/// <summary>Whether shards and data survive a loss. The verdict on the present state is that of the console.</summary>
internal static class SurvivalChecks
{
    private const string Running = "running";
    private const string Unreachable = "unreachable";
    private const int FewestDatacenters = 3;

    public static IEnumerable<Finding> Of(SystemFacts facts) => facts.Ring is { } ring
        ? OfPresentState(facts, ring).Concat(OfCopies(facts, ring)).Concat(OfReplicas(facts)).Concat(OfAcceptors(facts, ring))
            .Concat(OfReplaced(facts, ring))
        : OfDown(facts);

    /// <summary>True if the shards cannot survive the loss of a datacenter, whatever runs.</summary>
    private static bool IsWeak(KeyspaceDescriptor keyspace) => Majority.FindVitalDatacenter(keyspace.Places) is not null;

    /// <summary>The datacenters that do not answer, without what follows from it.</summary>
    private static IEnumerable<Finding> OfDown(SystemFacts facts)
    {
        var down = facts.Datacenters.Where(static one => !one.IsUp).ToLookup(one => IsReplaced(facts, one.Name));
        string[] troubles =
            [.. down[false].Select(static one => $"{one.Name} does not answer{(one.Trouble is { } trouble ? $": {trouble}" : "")}")];
        if (troubles.Length > 0)
        {
            yield return new(Severity.Critical, Check.Survival, $"Datacenter {string.Join("; ", troubles)}", RemedyFor(facts));
        }

        foreach (var replaced in down[true])
        {
            yield return new(
                Severity.Warning, Check.Survival, $"Datacenter {replaced.Name} has been replaced, but is still part of the system",
                "Remove it from the silos' configuration, restart them one at a time, and run "
                + $"'{facts.Command($"datacenter remove {replaced.Name}")}'");
        }
    }

    private static bool IsReplaced(SystemFacts facts, DatacenterId datacenter) => facts.Ring?.FindReplaced(datacenter) is not null;

    private static string RemedyFor(SystemFacts facts)
    {
        string[] down =
            [.. facts.Datacenters.Where(one => !one.IsUp && !IsReplaced(facts, one.Name)).Select(static one => one.Name.Value)];
        var degraded = SlowSilos.Find(facts.Replicas).Where(static one => !one.IsRecovering).Select(static one => one.Datacenter.Value);
        if (degraded.ToArray() is [_, ..] slow && !down.Except(slow).Any())
        {
            return $"Fix the degraded silo first: {HealthChecks.Guide}";
        }

        var refusing = facts.SilentGateways.Where(static one => one.Refusal is not null).ToArray();
        if (down.Length > 0 && !down.Except(refusing.Select(static one => one.Datacenter.Value)).Any())
        {
            return ConfigurationChecks.RemedyForRefusal(refusing[0].Refusal!);
        }

        return down.Length > 0
            ? $"Start the silos of {string.Join(" and ", down)}, or repair the network. Then wait until "
                + $"'{facts.Command("status")}' shows all replicas"
            : $"Start silos that are down, and wait until the replicas have caught up: '{facts.Command("status")}' shows them";
    }

    private static IEnumerable<Finding> OfPresentState(SystemFacts facts, RingSnapshot ring)
    {
        // Keyspaces that cannot survive a loss at all have a finding of their own.
        var strong = ring with { Keyspaces = [.. ring.Keyspaces.Where(static keyspace => !IsWeak(keyspace.Changed))] };
        var picture = PictureOf(facts, strong, facts.Replicas).After(PictureOf(facts, strong, facts.Earlier));
        var remedy = picture.Cuts.Count > 0 && facts.Datacenters.All(static one => one.IsUp)
            ? "Every datacenter is running, so look for a network partition: docs/operate/troubleshooting.md#diagnose-a-network-partition"
            : RemedyFor(facts);
        var verdict = facts.Datacenters.Count < FewestDatacenters ? null : SurvivalVerdict.Of(picture);
        if (verdict is { Survives: false })
        {
            yield return new(
                Severity.Critical, Check.Survival,
                (picture.Shards.All(static shard => shard.GoesOnWithout(null))
                    ? "Not every shard survives the loss of one more datacenter now: " : "Shards have stopped: ")
                + string.Join("; ", verdict.Reasons),
                ring.Keyspaces.Any(static keyspace => keyspace.HasRegisters)
                    ? $"{remedy}. An acceptor that stays joining or refused never catches up: rebuild its keyspace"
                    : remedy);
        }
        else
        {
            foreach (var finding in OfDown(facts))
            {
                yield return finding;
            }
        }

        var others = verdict is null ? ring : ring with { Keyspaces = [.. ring.Keyspaces.Except(strong.Keyspaces)] };
        string[] stopped =
        [
            .. PictureOf(facts, others, facts.Replicas).Shards
                .Where(shard => shard.IsStopped && (verdict is null || shard.Id != ShardId.Ring)).Select(static shard => shard.Name),
        ];
        if (stopped.Length > 0)
        {
            yield return new(
                Severity.Critical, Check.Survival,
                $"{Counted.Of(stopped.Length, "shard")} cannot be used now: {Examination.Name(stopped)}", remedy);
        }
    }

    private static IEnumerable<Finding> OfCopies(SystemFacts facts, RingSnapshot ring)
    {
        // A system of one silo is for development, see SiloChecks.
        if (facts.Datacenters.Count == 1 && facts.Silos.Count == 1)
        {
            yield break;
        }

        KeyspaceDescriptor[] single = [.. ring.Keyspaces.Where(static one => CopiesOf(one.Changed) == 1)];
        if (single.Length > 0)
        {
            yield return new(
                Severity.Warning, Check.Copies,
                $"{Describe(single)} one copy of each key. If that disk fails, the keys are lost",
                Strengthen(facts, single[0].Changed));
        }

        // Who has set the goal "silo" knows that.
        KeyspaceDescriptor[] weak =
        [
            .. ring.Keyspaces.Where(one =>
                facts.Datacenters.Count > 1 && !single.Contains(one) && one.Survives != SurvivalGoal.Silo && IsWeak(one.Changed)),
        ];
        if (weak.Length > 0)
        {
            var isPossible = facts.Datacenters.Count >= FewestDatacenters;
            yield return new(
                Severity.Warning, Check.Copies,
                $"{Describe(weak)} too few replicas elsewhere: after the loss of one datacenter, no majority is left, and writes stop",
                isPossible
                    ? Strengthen(facts, weak[0].Changed) + (weak[0].HasRegisters ? "" : "    # or --survives silo, if that is intended")
                    : "Add a third datacenter, which can be small: docs/operate/grow.md");
        }

        static string Describe(KeyspaceDescriptor[] keyspaces) =>
            $"{(keyspaces.Length == 1 ? "Keyspace" : "Keyspaces")} {Examination.Name([.. keyspaces.Select(static one => one.Name)])} "
            + (keyspaces.Length == 1 ? "has" : "have");
    }

    private static IEnumerable<Finding> OfReplaced(SystemFacts facts, RingSnapshot ring)
    {
        foreach (var keyspace in ring.Keyspaces.Select(static one => one.Changed))
        {
            if (ring.FindReplaced(keyspace.Datacenters) is not { } replaced)
            {
                continue;
            }

            var moved = ring.MoveToSuccessors(keyspace);
            var replicas = $"{replaced.Name}=0,{replaced.Successor}={moved.ReplicasIn(replaced.Successor)}";
            yield return new(
                Severity.Warning, Check.Copies,
                $"Keyspace {keyspace.Name} still counts on datacenter {replaced.Name}, which was replaced by {replaced.Successor}",
                facts.Command(keyspace.HasRegisters
                    ? $"keyspace rebuild {keyspace.Name} --datacenters {string.Join(',', moved.Datacenters)}"
                    : $"keyspace alter {keyspace.Name} --replicas {replicas}"));
        }
    }

    private static int CopiesOf(KeyspaceDescriptor keyspace) => keyspace.FullDatacenters.Sum(keyspace.ReplicasIn);

    private static string Strengthen(SystemFacts facts, KeyspaceDescriptor keyspace)
    {
        if (!keyspace.HasRegisters)
        {
            return facts.Command($"keyspace alter {keyspace.Name} --replicas {MoreReplicas(facts, keyspace)}");
        }

        var witnesses = facts.Ring!.Keyspaces.SelectMany(static one => one.Datacenters.Except(one.FullDatacenters));
        DatacenterId[] places =
            [.. keyspace.Datacenters.Union(facts.Datacenters.Select(static one => one.Name)).Except(witnesses).Take(FewestDatacenters)];
        return places.Length < FewestDatacenters
            ? "Registers need three datacenters that are not witnesses. Add what is missing (docs/operate/grow.md), and rebuild the "
                + "keyspace"
            : facts.Command($"keyspace rebuild {keyspace.Name} --datacenters {string.Join(',', places)}");
    }

    // In three datacenters or more, or three in the only one. It takes no replica away, unless one datacenter has half of them.
    private static string MoreReplicas(SystemFacts facts, KeyspaceDescriptor keyspace)
    {
        DatacenterId[] places =
        [
            .. keyspace.Datacenters.Concat(facts.Datacenters.Select(static one => one.Name).Except(keyspace.Datacenters))
                .Take(Math.Max(FewestDatacenters, keyspace.Datacenters.Length)),
        ];
        var more = keyspace with
        {
            Datacenters = [.. places], Replicas = [.. places.Select(one => Math.Max(1, keyspace.ReplicasIn(one)))],
        };
        return places.Length < FewestDatacenters ? $"{places[0]}=3"
            : string.Join(',', places.Select(one => $"{one}={(IsWeak(more) ? 1 : more.ReplicasIn(one))}"));
    }

    private static IEnumerable<Finding> OfReplicas(SystemFacts facts)
    {
        // Those of datacenters and silos that do not answer are told elsewhere.
        foreach (var same in facts.Replicas.Where(static one => one.Detail.Length > 0 && one.State != Unreachable)
            .Where(one => AcceptorStatus.Of(facts.Ring, one) is not ({ NeedsRebuild: true } or { IsNext: true }))
            .GroupBy(static one => (one.Silo, one.State)))
        {
            var ((silo, state), count, detail) = (same.Key, same.Count(), same.First().Detail);
            yield return state == Running
                ? new(
                    Severity.Warning, Check.Replicas, $"Silo {silo}: {detail}", "See the silo's log, and docs/operate/troubleshooting.md")
                : new(
                    state is "founding" or "joining" or "presenting" ? Severity.Note : Severity.Warning, Check.Replicas,
                    $"{Counted.Of(count, "replica")} on silo {silo} {(count == 1 ? "is" : "are")} {state}: {detail}",
                    $"{facts.Command("status")}    # shows them. See docs/operate/troubleshooting.md#the-system-does-not-become-safe");
        }
    }

    private static IEnumerable<Finding> OfAcceptors(SystemFacts facts, RingSnapshot ring)
    {
        foreach (var status in facts.Replicas)
        {
            if (AcceptorStatus.Of(ring, status) is { NeedsRebuild: true } lost)
            {
                yield return new(
                    Severity.Warning, Check.Replicas, $"Silo {status.Silo}: {lost}, because its store was lost or rolled back",
                    facts.Command($"keyspace rebuild {lost.Keyspace.Name}"));
            }
        }

        foreach (var keyspace in ring.Keyspaces)
        {
            if (keyspace.NextAcceptors is { } next)
            {
                yield return new(
                    Severity.Warning, Check.Replicas,
                    $"The rebuild of keyspace {keyspace.Name} has not finished. Its registers may be unavailable until it does",
                    facts.Command($"keyspace rebuild {keyspace.Name} --datacenters {string.Join(',', next.Datacenters)}")
                        + "    # unless it is still running");
            }
        }
    }

    /// <summary>The same picture as the console has, from what every client can ask.</summary>
    private static SystemPicture PictureOf(SystemFacts facts, RingSnapshot ring, IReadOnlyList<ReplicaStatus> replicas)
    {
        var voters = ring.AllGroups.ToDictionary(static one => one.Group, static one => one.Places.Length);
        voters.TryAdd(ShardId.Ring.Keyspace, replicas.Count(static one => AddressOf(one).Shard == ShardId.Ring));
        var running = replicas.Where(static one => one.State == Running)
            .Select(one => (Address: AddressOf(one), Status: one))
            .Where(one => voters.ContainsKey(one.Address.Shard.Keyspace))
            .ToLookup(static one => one.Address.Datacenter);
        return new(facts.At, ring, [.. facts.Datacenters.Select(datacenter => new DatacenterPicture(
            datacenter.Name,
            datacenter.IsUp
                ? new([.. running[datacenter.Name].GroupBy(static one => one.Status.Silo).Select(SiloOf)], LinksOf(datacenter)) : null,
            datacenter.Trouble))]);

        SiloReport SiloOf(IGrouping<string, (ReplicaAddress Address, ReplicaStatus Status)> silo) => new(
            silo.Key,
            new(default, true, [.. silo.Select(one => ReportOf(one.Address, one.Status, voters[one.Address.Shard.Keyspace]))]),
            [],
            [])
        {
            Problem = silo.First().Status.Health is { IsStoreHung: true } ? SiloHealth.HungStore : null,
            Verdicts = silo.First().Status.Health?.Verdicts,
            RefusesLeaders = silo.First().Status.Health is { RefusesLeaders: true },
        };

        ImmutableArray<LinkState> LinksOf(DatacenterFacts datacenter) => datacenter.System is not { } system ? [] :
        [
            .. facts.Datacenters.Where(other => other.Name != datacenter.Name && system.Datacenters.Contains(other.Name))
                .Select(other => new LinkState(other.Name, system.Reached.Contains(other.Name), null, null)),
        ];
    }

    private static ReplicaReport ReportOf(ReplicaAddress address, ReplicaStatus status, int voters) => new(
        address.Shard.Keyspace, address.Shard.Number, address.Ordinal,
        Names.IsAcceptor(address.Shard.Keyspace) ? GroupPart.Acceptor
        : GroupPart.Voter | (status.Leader is null ? GroupPart.None : GroupPart.HasLeader) | status.Role switch
        {
            LeaderChecks.Leader => GroupPart.Leader,
            "Witness" => GroupPart.Witness,
            _ => GroupPart.None,
        },
        status.Term, status.CommitIndex, status.AppliedIndex, voters, 0);

    internal static ReplicaAddress AddressOf(ReplicaStatus status) =>
        ReplicaAddress.TryParse(status.Replica, out var address) ? address : default;
}
