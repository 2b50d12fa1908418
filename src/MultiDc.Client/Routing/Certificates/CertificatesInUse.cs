using System.Collections.Concurrent;

namespace MultiDc.Routing.Certificates;

/// <summary>The certificates at the other ends of open connections. A connection ends when its certificate is banned.</summary>
internal sealed class CertificatesInUse
{
    private readonly ConcurrentDictionary<Use, bool> uses = new();
    private volatile CertificateBans bans = CertificateBans.None;

    /// <summary>Watches a connection, until the result is disposed of.</summary>
    /// <param name="origin">The certificate of its other end.</param>
    /// <param name="end">Ends the connection. It is called at most once, from any thread.</param>
    public IDisposable Add(CertificateOrigin origin, Action<CertificateProblem> end)
    {
        var use = new Use(this, origin, end);
        uses[use] = true;

        // The bans may have changed during the handshake.
        use.Check();
        return use;
    }

    /// <summary>Ends the connections that new bans do not allow.</summary>
    public void Apply(CertificateBans now)
    {
        bans = now;
        foreach (var use in uses.Keys)
        {
            use.Check();
        }
    }

    private sealed class Use(CertificatesInUse all, CertificateOrigin origin, Action<CertificateProblem> end) : IDisposable
    {
        public void Check()
        {
            if (all.bans.Find(origin) is { } problem && all.uses.TryRemove(this, out _))
            {
                end(problem);
            }
        }

        public void Dispose() => all.uses.TryRemove(this, out _);
    }
}
