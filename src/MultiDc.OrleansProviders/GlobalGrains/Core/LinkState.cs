using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>
/// Decides which peers a silo reports as silent, and when the silo itself withdraws and returns. It is immutable and does no I/O. It
/// measures time by counting checks, so neither a wrong clock nor a pause of the process can cause a decision.
/// </summary>
/// <param name="FirstProbation">How long a silo must be reachable before it returns. Each relapse doubles this time.</param>
internal sealed record LinkState(TimeSpan FirstProbation)
{
    public static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(500);

    private const int MaxDoublings = 2;

    private static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(3);

    // Silos notice one fault at different times. Until all have reported it, a general outage can look like the fault of one silo.
    private static readonly TimeSpan ConfirmationTime = TimeSpan.FromSeconds(4);

    // The same happens when such an outage ends, because a connection attempt can hang for 10 s.
    private static readonly TimeSpan ReconnectionTime = TimeSpan.FromSeconds(12);

    private static readonly TimeSpan RelapseWindow = TimeSpan.FromMinutes(10);

    public LinkReport Report { get; private init; } = LinkReport.Healthy;

    public bool IsWithdrawn => Report.WithdrawnIn is not null;

    private Dictionary<string, Peer> Peers { get; init; } = [];

    private TimeSpan Now { get; init; }

    private TimeSpan LastReachableAt { get; init; }

    private TimeSpan LastUnreachableAt { get; init; }

    private TimeSpan StaysUntil { get; init; }

    private TimeSpan Probation { get; init; }

    private int RecentWithdrawals { get; init; }

    /// <summary>A silo that starts in a cluster with a withdrawn silo stays withdrawn until somebody has reached it once.</summary>
    public LinkState Start(ApplicationView view, SiloRecord self) => view.IsWithdrawn(self) ? WithdrawnIn(self.Cluster) : this;

    /// <param name="view">The silo's current view.</param>
    /// <param name="self">The silo.</param>
    /// <param name="answering">The lease ids of the silos to which it has a working link.</param>
    public LinkState AfterCheck(ApplicationView view, SiloRecord self, IReadOnlySet<string> answering)
    {
        var next = Observe(view, self, answering);
        if (!view.AllowsWithdrawals)
        {
            return next.WithdrawnIn(null) with { LastReachableAt = next.Now };
        }

        return Reachability.IsReachable(view, self) ? next.WhileReachable(view, self) : next.WhileUnreachable(view, self);
    }

    private LinkState Observe(ApplicationView view, SiloRecord self, IReadOnlySet<string> answering)
    {
        Dictionary<string, Peer> peers = [];
        List<string> silent = [];
        List<string> recovered = [];
        foreach (var silo in Reachability.FindWitnesses(view, self).OrderBy(static one => one.Id, StringComparer.Ordinal))
        {
            var peer = Peers.GetValueOrDefault(silo.Id);
            peer = answering.Contains(silo.Id) ? new(HasAnswered: true, TimeSpan.Zero) : peer with { Silence = peer.Silence + CheckPeriod };
            peers[silo.Id] = peer;
            if (peer.Silence >= SilenceLimit)
            {
                silent.Add(silo.Id);
            }
            else if (peer.HasAnswered && view.IsWithdrawn(silo))
            {
                recovered.Add(silo.Id);
            }
        }

        return this with { Now = Now + CheckPeriod, Peers = peers, Report = new([.. silent], [.. recovered], Report.WithdrawnIn) };
    }

    private LinkState WhileReachable(ApplicationView view, SiloRecord self)
    {
        var stableFor = Now - LastUnreachableAt;
        var next = this with { LastReachableAt = Now, RecentWithdrawals = stableFor < RelapseWindow ? RecentWithdrawals : 0 };
        return IsWithdrawn && (stableFor >= Probation || IsNeeded()) ? next.WithdrawnIn(null) : next;

        // The fault has moved to the silos that took the grains.
        bool IsNeeded() => Reachability.FindWitnesses(view, self).Any(view.IsWithdrawn)
            && Reachability.FindAlternatives(view, self).All(view.IsWithdrawn);
    }

    private LinkState WhileUnreachable(ApplicationView view, SiloRecord self)
    {
        var next = this with { LastUnreachableAt = Now };
        if (!Reachability.FindAlternatives(view, self).Any())
        {
            return next with { StaysUntil = Now + ReconnectionTime };
        }

        // A report of this silo that is still on its way may show that the alternatives are unreachable too.
        var isConfirmed = Now - LastReachableAt >= ConfirmationTime && Now >= StaysUntil && view.LinksOf(self) == Report;
        if (IsWithdrawn || !isConfirmed)
        {
            return next;
        }

        return next.WithdrawnIn(self.Cluster) with
        {
            Probation = FirstProbation * (1 << Math.Min(RecentWithdrawals, MaxDoublings)),
            RecentWithdrawals = RecentWithdrawals + 1,
        };
    }

    private LinkState WithdrawnIn(string? cluster) => this with { Report = Report with { WithdrawnIn = cluster } };

    private readonly record struct Peer(bool HasAnswered, TimeSpan Silence);
}
