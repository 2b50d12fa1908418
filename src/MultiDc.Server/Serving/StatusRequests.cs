using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Replicas.Suspicion;
using MultiDc.Server.Ring.Membership;

namespace MultiDc.Server.Serving;

/// <summary>Tells callers how a replica is.</summary>
internal sealed class StatusRequests(
    ReplicaLifecycle lifecycle, ILocalSiloDetails silo, MembershipTableRepair membership, HealthMonitor health, LinkProblems links,
    RefusedSilos refused)
{
    /// <summary>For the testing host, which cannot see the internal members of a status.</summary>
    public static bool IsFetchingHistory(ReplicaStatus status) => status.IsFetchingHistory;

    public ReplicaStatus GetStatus()
    {
        var now = lifecycle.Running?.Pump.Status;
        var leader = now?.Leader?.Seat();
        return new(
            lifecycle.Activation.Address.Seat().ToString(),
            silo.Name,
            lifecycle.Activation.Phase,
            lifecycle.Activation.Detail.Length > 0 ? lifecycle.Activation.Detail : membership.Problem ?? "",
            now?.Configuration.IsWitness(lifecycle.Memory.Self.Id) == true ? "Witness" : (now?.Role ?? RaftRole.Follower).ToString(),
            now?.Term.Value ?? 0,
            leader?.Datacenter,
            now?.Commit.Value ?? 0,
            now?.Applied.Value ?? 0,
            now?.Last.Value ?? 0,
            now?.Epoch.Value ?? 0)
        {
            LeaderOrdinal = leader is { IsFirst: false } further ? further.Ordinal : 0,
            HearsLeader = now is { HeardLeader: not null, IsQuiesced: false },
            Bytes = lifecycle.Running?.Pump.Size.Bytes,
            CatchUps = lifecycle.Running?.Pump.CatchUps,
            Health = DescribeHealth(),
            IsFetchingHistory = lifecycle.Running?.Pump.HistoryFetcher.IsAwaited == true,
        };
    }

    private SiloHealth? DescribeHealth()
    {
        var flush = health.Report.Delays.Flush;
        var described = new SiloHealth(health.Verdicts, health.RefusesLeaders, health.IsStoreHung)
        {
            SlowFlush = flush >= SiloHealth.LeastSlowFlush ? flush : null,
            LinkProblems = links.Current,
            RefusedSilos = refused.Describe(),
        };
        var isUnremarkable = described is { Verdicts: [], IsStoreHung: false, SlowFlush: null, LinkProblems: null, RefusedSilos: null };
        return isUnremarkable ? null : described;
    }
}
