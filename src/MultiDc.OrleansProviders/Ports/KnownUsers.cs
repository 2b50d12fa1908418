using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Routing.Tls;

namespace MultiDc.OrleansProviders.Ports;

/// <summary>
/// Asks MultiDc whose certificate a peer has, and remembers the answers. Any silo of MultiDc answers from its memory, so this needs no
/// majority.
/// </summary>
internal sealed partial class KnownUsers(IDatacenterLinks links, TimeProvider time, ILogger logger)
{
    /// <summary>Both ends of a new connection may wait this long, one after the other. Orleans allows them five seconds.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>An answer is forgotten when nobody has needed it for this long, which is also how long a login lasts.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromHours(1);

    private static readonly TimeSpan Freshness = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock gate = new();
    private readonly Dictionary<string, Lookup> lookups = [];

    /// <summary>Returns a current answer, or the last one if MultiDc does not answer in time. Null if there is neither.</summary>
    public async Task<CallerReport?> DescribeAsync(PeerCertificate peer)
    {
        var lookup = Begin(peer);
        await ((Task)lookup.Answer).WaitAsync(Patience, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return lookup.Answer.IsCompleted ? await lookup.Answer.ConfigureAwait(false) : lookup.Former;
    }

    private Lookup Begin(PeerCertificate peer)
    {
        lock (gate)
        {
            var last = lookups.GetValueOrDefault(peer.Hash);
            if (last is not null && (!last.Answer.IsCompleted || time.GetElapsedTime(last.BegunAt) < Freshness))
            {
                return last;
            }

            foreach (var (hash, _) in lookups.Where(one => time.GetElapsedTime(one.Value.BegunAt) >= Memory).ToArray())
            {
                lookups.Remove(hash);
            }

            var former = lookups.GetValueOrDefault(peer.Hash)?.Answer.Result;
            var answer = Task.Run(async () => await AskAsync(peer).ConfigureAwait(false) ?? former);
            return lookups[peer.Hash] = new(answer, former, time.GetTimestamp());
        }
    }

    // As with a login, one datacenter's refusal of a certificate is not final, because its clock may be wrong.
    private async Task<CallerReport?> AskAsync(PeerCertificate peer)
    {
        CallerReport? refusal = null;
        foreach (var datacenter in links.Datacenters.OrderBy(one => one != links.Local))
        {
            try
            {
                if (links.TryGetLink(datacenter, out var link) && link.IsUp
                    && link.TryGetGrain<ITokenGrain>(datacenter.Value, out var silo))
                {
                    var report = await silo.IdentifyAsync(peer.Proof).WaitAsync(CallTimeout, time).ConfigureAwait(false);
                    if (report.Problem is null)
                    {
                        return report;
                    }

                    refusal ??= report;
                }
            }
            catch (Exception exception)
            {
                LogNoAnswer(logger, datacenter, peer.Subject, exception.Message);
            }
        }

        return refusal;
    }

    [LoggerMessage(6381, LogLevel.Debug, "Datacenter {Datacenter} has not returned the permissions of {Subject}: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, DatacenterId datacenter, string subject, string reason);

    private sealed record Lookup(Task<CallerReport?> Answer, CallerReport? Former, long BegunAt);
}
