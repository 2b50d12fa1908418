using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;

namespace MultiDc.Routing.Certificates;

/// <summary>
/// The certificates at the other ends of open connections. A connection ends when its certificate expires, is revoked or loses its CA.
/// The other end does the same, and cannot know of a renewal here. So this end then replaces each connection at a random moment before its
/// old certificate expires. Otherwise certificates that were issued together would end all connections at once.
/// </summary>
/// <param name="certificates">Returns what this process presents and trusts now.</param>
/// <param name="time">The clock.</param>
/// <param name="random">Returns a number from 0 to 1.</param>
internal sealed class CertificatesInUse(Func<CertificateSet> certificates, TimeProvider time, Func<double> random)
{
    // Parts of the old certificate's remaining time. The first half is left for noticing that others refuse the new one.
    private const double EarliestReplacement = 0.5;
    private const double LatestReplacement = 0.9;

    // Timers do not follow the steps of the wall clock.
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<Use, bool> uses = new();
    private readonly Lock gate = new();

    /// <summary>Watches a connection, until the result is disposed of.</summary>
    /// <param name="origin">The certificate of its other end.</param>
    /// <param name="end">Ends the connection. It is called at most once, from any thread.</param>
    /// <param name="renewal">Null if the other end does not watch this end's certificate.</param>
    public IDisposable Add(CertificateOrigin origin, Action<CertificateProblem> end, Renewal? renewal = null)
    {
        var use = new Use(this, origin, end, time) { Renewal = renewal };
        uses[use] = true;

        // The files may have changed during the handshake.
        Check(use);
        return use;
    }

    /// <summary>Ends the connections that new files no longer allow.</summary>
    public void CheckAll()
    {
        foreach (var use in uses.Keys)
        {
            Check(use);
        }
    }

    private void Check(Use use)
    {
        var (now, current) = (time.GetUtcNow(), certificates());
        if (current.Authorities.FindProblem(use.Origin, now) is { } problem)
        {
            if (uses.TryRemove(use, out _))
            {
                use.End(problem);
            }

            return;
        }

        var replaceAt = PlanReplacement(use, current, now);
        if (now >= replaceAt)
        {
            if (uses.TryRemove(use, out _))
            {
                use.Renewal!.Close();
            }

            return;
        }

        var left = (replaceAt < use.Origin.End ? replaceAt.Value : use.Origin.End) - now + ShortestPause;
        use.Timer.Change(left < LongestPause ? left : LongestPause, Timeout.InfiniteTimeSpan);
    }

    // Null while a new connection would not last longer.
    private DateTimeOffset? PlanReplacement(Use use, CertificateSet current, DateTimeOffset now)
    {
        if (use.Renewal is not { } renewal || current.End <= renewal.OwnEnd)
        {
            return null;
        }

        lock (gate)
        {
            use.ReplaceAt ??= now + ((renewal.OwnEnd - now) * double.Lerp(EarliestReplacement, LatestReplacement, random()));
            return use.ReplaceAt;
        }
    }

    /// <summary>How a connection follows a renewal of this process's certificate.</summary>
    /// <param name="OwnEnd">The <see cref="CertificateSet.End"/> of its handshake.</param>
    /// <param name="Close">Closes it, so that it is opened again. It is called at most once, from any thread.</param>
    internal sealed record Renewal(DateTimeOffset OwnEnd, Action Close)
    {
        public static Renewal Of(CertificateSet presented, ConnectionContext connection) =>
            new(presented.End, () => connection.Abort(new("it is replaced by a connection with the renewed certificate")));
    }

    private sealed class Use : IDisposable
    {
        private readonly CertificatesInUse all;

        public Use(CertificatesInUse all, CertificateOrigin origin, Action<CertificateProblem> end, TimeProvider time)
        {
            this.all = all;
            Origin = origin;
            End = end;
            Timer = time.CreateTimer(_ => all.Check(this), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public CertificateOrigin Origin { get; }

        public Action<CertificateProblem> End { get; }

        public ITimer Timer { get; }

        public Renewal? Renewal { get; init; }

        public DateTimeOffset? ReplaceAt { get; set; }

        public void Dispose()
        {
            all.uses.TryRemove(this, out _);
            Timer.Dispose();
        }
    }
}
