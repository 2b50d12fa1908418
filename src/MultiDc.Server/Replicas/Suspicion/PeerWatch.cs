using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>Another silo that this one pings.</summary>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Name">Its gateway's address, or its name in this silo's own Orleans cluster.</param>
/// <param name="IsGateway">True if it belongs to another Orleans cluster.</param>
internal readonly record struct Peer(DatacenterId Datacenter, string Name, bool IsGateway);

/// <summary>Keeps what a steady series of pings shows about one other silo. The caller supplies the time.</summary>
internal sealed class PeerWatch(Peer peer, HealthSettings settings)
{
    /// <summary>A longer route becomes the usual one after at most this time.</summary>
    public static readonly TimeSpan UsualMemory = TimeSpan.FromHours(1);

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReportLifetime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LateAnswerMemory = TimeSpan.FromSeconds(15);

    private readonly FailureDetector detector = new(settings.ElectionTimeout / 3);
    private readonly RecentMax negatedUsual = new(UsualMemory);

    // When the pings were due that have no answer yet, including those that were lost or could not be sent.
    private readonly Queue<TimeSpan> unanswered = [];
    private DelayWindow roundTrips = new();
    private TimeSpan? dueAt;
    private TimeSpan sentAt;
    private TimeSpan? answeredAt;
    private TimeSpan lastRoundTrip;
    private bool hasReachedUs;

    public Peer Peer => peer;

    public bool IsConnected { get; private set; }

    /// <summary>Null before the first answer.</summary>
    public HealthReport? Report { get; private set; }

    /// <summary>When the latest answered ping was sent. The report is no older than that.</summary>
    public TimeSpan AskedAt { get; private set; }

    /// <summary>When the peer's present verdict was first seen.</summary>
    public TimeSpan? DegradedAt { get; private set; }

    /// <summary>The shortest round trip of the last hour. Null before the first answer.</summary>
    public TimeSpan? Usual { get; private set; }

    /// <summary>How much later than usual our datacenter answers the peer.</summary>
    public TimeSpan InboundExcess { get; private set; }

    /// <summary>The answers that were late, which show whether this silo should relay requests to the peer.</summary>
    public LinkStalls Stalls { get; private set; } = new();

    public bool HasAnsweredRecently(TimeSpan now) => now - answeredAt <= ReportLifetime;

    /// <summary>True if the peer still answers, but so late that its reports are outdated. A dead one's last answer was prompt.</summary>
    public bool IsOutdated(TimeSpan now) =>
        now - AskedAt > ReportLifetime && MayBeAlive(now) && lastRoundTrip - Usual > settings.LeastExcess;

    public bool MayBeAlive(TimeSpan now) => now - answeredAt <= LateAnswerMemory;

    public bool HasFallenSilent(TimeSpan now) => now - answeredAt > Second;

    public bool IsLate(TimeSpan now, TimeSpan ownPause) => detector.CountLate(now, ownPause) > 0;

    /// <summary>Call this at every tick. Returns true if a ping must be sent now.</summary>
    public bool TakePing(bool isConnected, TimeSpan now)
    {
        IsConnected = isConnected;
        if (now < dueAt)
        {
            return false;
        }

        dueAt = now + settings.PingInterval - (settings.Tick / 2);
        unanswered.Enqueue(now);
        while (now - unanswered.Peek() > DelayWindow.Length)
        {
            unanswered.Dequeue();
        }

        // Further pings would only fill a congested link, or the log with Orleans' timeouts.
        var isBackedUp = now - unanswered.Peek() > Second;
        if (!isConnected || (isBackedUp && now - sentAt < Second))
        {
            return false;
        }

        sentAt = now;
        detector.Sent(now);
        return true;
    }

    public void Failed(TimeSpan pingSentAt) => detector.Failed(pingSentAt);

    public void Answered(TimeSpan pingSentAt, HealthReport? report, TimeSpan now)
    {
        detector.Answered(pingSentAt, now);
        if (pingSentAt < AskedAt)
        {
            return;
        }

        // The time for which a silo was stopped says nothing about the network.
        var isNewProcess = answeredAt is null || report?.Process != Report?.Process;
        if (isNewProcess)
        {
            unanswered.Clear();
            roundTrips = new();
            hasReachedUs = false;
            Stalls = new();
        }

        lastRoundTrip = now - (unanswered.TryPeek(out var oldest) && oldest < pingSentAt ? oldest : pingSentAt);
        Stalls.NoteAnswer(lastRoundTrip, Usual, now);

        while (unanswered.TryPeek(out var due) && due <= pingSentAt)
        {
            roundTrips.Add(now - unanswered.Dequeue(), settings.PingInterval, now);
        }

        negatedUsual.Add(pingSentAt - now, now);
        Usual = -negatedUsual.At(now);
        answeredAt = now;
        AskedAt = pingSentAt;
        Take(report, now);
    }

    /// <summary>How much later than usual the peer answers. Null before its first answer.</summary>
    public TimeSpan? ReadExcess(TimeSpan now)
    {
        if (Usual is not { } usual)
        {
            return null;
        }

        // A silence that is still going on counts as it will when it has ended.
        var silence = unanswered.TryPeek(out var oldest) ? now - oldest - (DelayWindow.Length / 10) : TimeSpan.Zero;
        return HealthRules.Longest(roundTrips.Read(now), silence, usual) - usual;
    }

    /// <summary>Like <see cref="ReadExcess"/>, but only for the latest ping.</summary>
    public TimeSpan? ReadLateness(TimeSpan now) =>
        HealthRules.Longest(lastRoundTrip, unanswered.TryPeek(out var oldest) ? now - oldest : TimeSpan.Zero) - Usual;

    private void Take(HealthReport? report, TimeSpan now)
    {
        Report = report;
        DegradedAt = report?.Verdict is null ? null : DegradedAt ?? now;

        // After our own restart, the peer reports the downtime until it has reconnected.
        var inbound = report?.ExcessTo(settings.Datacenter) ?? TimeSpan.Zero;
        hasReachedUs |= inbound < settings.LeastExcess;
        InboundExcess = hasReachedUs ? inbound : TimeSpan.Zero;
    }
}
