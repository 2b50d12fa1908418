using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>A silo to ping, and whether there is a connection to it now.</summary>
internal readonly record struct PeerLink(Peer Peer, bool IsConnected);

/// <summary>What the silo must do after a tick of its <see cref="HealthMonitor"/>.</summary>
/// <param name="Pings">The silos to ping.</param>
/// <param name="ProbesStore">True if it must time a small write, because its store is idle.</param>
/// <param name="WakesReplicas">True if its idle shards must wake, because their leaders may have to move.</param>
/// <param name="NewlyLate">The datacenters that have just begun to answer late.</param>
internal readonly record struct HealthDuties(
    IReadOnlyList<Peer> Pings, bool ProbesStore, bool WakesReplicas, IReadOnlyList<DatacenterId> NewlyLate);

/// <summary>
/// Collects a silo's measurements and applies <see cref="HealthRules"/> to them. It has no clock and does no I/O, so a simulation can drive
/// it as <see cref="SiloProber"/> does. Any thread may use it.
/// </summary>
internal sealed class HealthMonitor(HealthSettings settings) : ISuspicions
{
    private static readonly TimeSpan ProbeAfterIdle = TimeSpan.FromMilliseconds(250);

    // Enough for the relieved silo's measurements to expire, and for the next silo to confirm its own.
    private static readonly TimeSpan ReliefTime = 2 * DelayWindow.Length;

    private readonly Lock gate = new();
    private readonly HealthState state = new(settings);
    private readonly DelayWindow pauses = new();
    private readonly RecentMax longestPause = new(FailureDetector.DelayMemory);
    private readonly List<PeerWatch> peers = [];
    private TimeSpan? tickedAt;
    private volatile DatacenterId[] suspected = [];
    private volatile DatacenterId[] congested = [];
    private volatile Degradation[] verdicts = [];
    private volatile HealthReport report = new(settings.Process, default, []);
    private volatile Fitness fitness;
    private volatile bool keepsLeaders;
    private volatile bool hearsAllPeers;
    private volatile bool isStopping;

    public Fitness Fitness => isStopping ? Fitness.Stopping : fitness;

    public bool IsDegraded => fitness == Fitness.Degraded;

    public bool KeepsLeaders => keepsLeaders;

    public bool HearsAllPeers => hearsAllPeers;

    /// <summary>This silo's answer to a ping.</summary>
    public HealthReport Report => report;

    /// <summary>The verdicts on this silo and on those that it pings, which an operator may be unable to ask directly.</summary>
    public Degradation[] Verdicts => verdicts;

    /// <summary>True if the silo accepts no leaders, because it is degraded or recovering.</summary>
    public bool RefusesLeaders => report.Verdict is not null && fitness != Fitness.Healthy;

    public bool IsStoreHung => report.Delays.IsStoreHung;

    /// <summary>From now on, the silo's replicas tell their groups that they must not become leaders.</summary>
    public void NoteStopping() => isStopping = true;

    public bool IsSuspected(DatacenterId datacenter) => suspected.Contains(datacenter);

    public bool IsCongested(DatacenterId datacenter) => congested.Contains(datacenter);

    /// <summary>True if the link to a silo of another datacenter has stalled recently, or if none of its silos answers now.</summary>
    public bool IsUnsteady(DatacenterId datacenter)
    {
        lock (gate)
        {
            var now = tickedAt.GetValueOrDefault();
            var silos = peers.FindAll(watch => watch.Peer.Datacenter == datacenter);
            var isSilent = silos.Count > 0 && silos.TrueForAll(silo => silo.HasFallenSilent(now));
            return isSilent || silos.Exists(silo => silo.Stalls.IsUnsteady(now));
        }
    }

    /// <summary>True if another datacenter of a stretched cluster has stopped answering. Its link does not show that.</summary>
    public bool IsSilent(DatacenterId datacenter)
    {
        lock (gate)
        {
            var silos = peers.FindAll(watch => watch.Peer.Datacenter == datacenter && !watch.Peer.IsGateway);
            return datacenter != settings.Datacenter && silos.Count > 0 && silos.TrueForAll(silo => silo.HasFallenSilent(tickedAt!.Value));
        }
    }

    /// <param name="links">All silos that this one pings.</param>
    /// <param name="store">The delays of its store.</param>
    /// <param name="now">The time. If more than a tick has passed, the process was paused.</param>
    /// <param name="hasBacklog">See <see cref="SiloLoad.HasBacklog"/>.</param>
    public HealthDuties Tick(IReadOnlyList<PeerLink> links, StoreDelay store, TimeSpan now, bool hasBacklog = false)
    {
        lock (gate)
        {
            NotePause(now);
            var pings = ChoosePings(links, now);
            var newlyLate = SuspectLateDatacenters(now);
            var before = state.Verdict;
            var wasOverloaded = state.IsOverloaded;
            var answering = peers.FindAll(peer => peer.HasAnsweredRecently(now));
            hearsAllPeers = answering.Count == peers.Count;
            Judge(answering, store, hasBacklog, now);

            // A recovering silo has no leaders and so writes little. Without probes, it could miss a relapse.
            var isComparing = answering.Exists(peer => report.IsSlow || state.Verdict is not null || peer.Report is { IsSlow: true });
            var hasChanged = before?.IsRecovering != state.Verdict?.IsRecovering && state.Verdict is not { IsRecovering: true };
            hasChanged |= wasOverloaded && !state.IsOverloaded;
            return new(pings, isComparing && store.Idle >= ProbeAfterIdle, hasChanged && settings.Options.AvoidDegradedSilos, newlyLate);
        }
    }

    /// <param name="peer">Who has answered.</param>
    /// <param name="sentAt">The time of the tick that asked for the ping.</param>
    /// <param name="answer">Null if the silo has sent no report.</param>
    /// <param name="now">The time.</param>
    public void Answered(Peer peer, TimeSpan sentAt, HealthReport? answer, TimeSpan now)
    {
        lock (gate)
        {
            Find(peer)?.Answered(sentAt, answer, now);
        }
    }

    public void Failed(Peer peer, TimeSpan sentAt)
    {
        lock (gate)
        {
            Find(peer)?.Failed(sentAt);
        }
    }

    private static Surroundings DescribeSurroundings(List<PeerWatch> answering, SlowPart? cause, TimeSpan now)
    {
        if (answering.Count == 0)
        {
            return Surroundings.Silent;
        }

        var isRelieved = answering.Exists(peer =>
            peer.Report?.Verdict is { IsRecovering: true } verdict && verdict.Cause == cause && now - peer.DegradedAt <= ReliefTime);
        return isRelieved ? Surroundings.JustRelieved : Surroundings.Normal;
    }

    private PeerWatch? Find(Peer peer) => peers.Find(watch => watch.Peer == peer);

    private void NotePause(TimeSpan now)
    {
        var pause = HealthRules.Longest(now - (tickedAt ?? now) - settings.Tick, TimeSpan.Zero);
        tickedAt = now;
        pauses.Add(pause, covered: pause, now);
        longestPause.Add(pause, now);
    }

    private List<Peer> ChoosePings(IReadOnlyList<PeerLink> links, TimeSpan now)
    {
        peers.RemoveAll(watch => !links.Any(link => link.Peer == watch.Peer));
        var pings = new List<Peer>();
        foreach (var link in links)
        {
            if (Find(link.Peer) is not { } watch)
            {
                watch = new(link.Peer, settings);
                peers.Add(watch);
            }

            if (watch.TakePing(link.IsConnected, now))
            {
                pings.Add(link.Peer);
            }
        }

        return pings;
    }

    // Only gateways count here. Within one Orleans cluster, a dead silo cannot be told from a late one until Orleans has removed it.
    private List<DatacenterId> SuspectLateDatacenters(TimeSpan now)
    {
        var ownPause = longestPause.At(now).GetValueOrDefault();
        var all = new List<DatacenterId>();
        var newlyLate = new List<DatacenterId>();
        foreach (var gateways in peers.Where(static watch => watch.Peer.IsGateway).GroupBy(static watch => watch.Peer.Datacenter))
        {
            var isLate = gateways.Any(gateway => gateway.IsConnected && gateway.IsLate(now, ownPause));
            if (isLate || !gateways.Any(static gateway => gateway.IsConnected))
            {
                all.Add(gateways.Key);
            }

            if (isLate && !IsSuspected(gateways.Key))
            {
                newlyLate.Add(gateways.Key);
            }
        }

        suspected = [.. all];
        return newlyLate;
    }

    private void Judge(List<PeerWatch> answering, StoreDelay store, bool hasBacklog, TimeSpan now)
    {
        var links = MeasureLinks(now, out var network);

        // A pause is measured up to a tick too short. Without the second tick, one that has degraded the silo could recur unnoticed.
        var pause = pauses.Read(now, margin: state.Verdict is null ? settings.Tick : 2 * settings.Tick);
        var own = new SiloDelays(store.Flush, store.Unfinished, pause, network);

        // A silo without a report may be as slow as this one, but it is probably neither hung nor cut off.
        var assumed = own with { Unfinished = TimeSpan.Zero, Network = TimeSpan.Zero };
        var others = answering.ConvertAll(peer => new PeerDelays(
            peer.Peer.Datacenter, peer.Report?.Delays ?? assumed, now - peer.AskedAt, peer.Report?.Verdict is { IsRecovering: false }));
        var judged = hasBacklog ? HealthRules.WithoutOwnQueue(own, settings) : own;
        var slowness = HealthRules.Judge(judged, others, answering.Min(static peer => peer.Usual).GetValueOrDefault(), settings);
        state.Observe(slowness, DescribeSurroundings(answering, slowness?.Cause, now), now);

        report = new(settings.Process, own, links)
        {
            Silo = settings.Silo,
            IsSlow = slowness is not null,
            Verdict = state.Verdict,
            KeepsLeaders = state.IsOverloaded || !settings.Options.AvoidDegradedSilos,
        };
        DatacenterId[] congestion = [.. CongestionRules.Find(report, ViewOtherDatacenters(now), settings)];
        verdicts = [.. peers.Select(peer => VerdictOn(peer, congestion, now)).Prepend(state.Verdict).OfType<Degradation>()];
        if (settings.Options.AvoidDegradedSilos)
        {
            fitness = state.Fitness;
            keepsLeaders = state.IsOverloaded;
            congested = congestion;
        }
    }

    // A congested silo's own verdict may never get through.
    private Degradation? VerdictOn(PeerWatch peer, DatacenterId[] congestion, TimeSpan now)
    {
        if (congestion.Contains(peer.Peer.Datacenter) && peer.IsOutdated(now) && peer.Report is { } last)
        {
            return new(peer.Peer.Datacenter, last.Silo, SlowPart.Network, report.ExcessTo(peer.Peer.Datacenter), report.Delays.Network);
        }

        return peer.HasAnsweredRecently(now) ? peer.Report?.Verdict : null;
    }

    private List<PeerView> ViewOtherDatacenters(TimeSpan now)
    {
        var views = new List<PeerView>();
        foreach (var watch in peers)
        {
            if (watch.Peer.Datacenter != settings.Datacenter && watch.ReadLateness(now) is { } lateness)
            {
                views.Add(new(watch.Peer.Datacenter, lateness, watch.MayBeAlive(now) ? watch.Report : null));
            }
        }

        return views;
    }

    // Raft's requests and responses use different connections, so a link is as slow as its slower direction.
    private LinkDelay[] MeasureLinks(TimeSpan now, out TimeSpan network)
    {
        var hasOtherDatacenters = peers.Exists(watch => watch.Peer.Datacenter != settings.Datacenter);
        var links = new Dictionary<DatacenterId, TimeSpan>();
        var bothWays = new Dictionary<DatacenterId, TimeSpan>();
        foreach (var watch in peers)
        {
            var datacenter = watch.Peer.Datacenter;
            if (watch.ReadExcess(now) is not { } excess || (hasOtherDatacenters && datacenter == settings.Datacenter))
            {
                continue;
            }

            KeepBest(links, datacenter, excess);
            KeepBest(bothWays, datacenter, HealthRules.Longest(excess, watch.InboundExcess));
        }

        network = HealthRules.NetworkDelay(bothWays.Values);
        return [.. links.Select(static link => new LinkDelay(link.Key, link.Value))];

        static void KeepBest(Dictionary<DatacenterId, TimeSpan> delays, DatacenterId datacenter, TimeSpan delay)
        {
            if (!delays.TryGetValue(datacenter, out var best) || delay < best)
            {
                delays[datacenter] = delay;
            }
        }
    }
}
