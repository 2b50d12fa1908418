using System.Collections.Concurrent;

namespace MultiDc.Routing.Certificates;

/// <summary>
/// The certificates at the other ends of open connections. A connection ends when its certificate expires, is revoked or loses its CA.
/// </summary>
/// <param name="authorities">Returns the CAs that are trusted now.</param>
/// <param name="time">The clock.</param>
internal sealed class CertificatesInUse(Func<Authorities> authorities, TimeProvider time)
{
    // Timers do not follow the steps of the wall clock.
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<Use, bool> uses = new();

    /// <summary>Watches a connection, until the result is disposed of.</summary>
    /// <param name="origin">The certificate of its other end.</param>
    /// <param name="end">Ends the connection. It is called at most once, from any thread.</param>
    public IDisposable Add(CertificateOrigin origin, Action<CertificateProblem> end)
    {
        var use = new Use(this, origin, end, time);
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
        var now = time.GetUtcNow();
        if (authorities().FindProblem(use.Origin, now) is not { } problem)
        {
            var left = use.Origin.End - now + ShortestPause;
            use.Timer.Change(left < LongestPause ? left : LongestPause, Timeout.InfiniteTimeSpan);
        }
        else if (uses.TryRemove(use, out _))
        {
            use.End(problem);
        }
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

        public void Dispose()
        {
            all.uses.TryRemove(this, out _);
            Timer.Dispose();
        }
    }
}
