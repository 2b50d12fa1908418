using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>
/// Probes the silos of this cluster that have lost their lease, and carries out what <see cref="EvictionRules"/> decides. Until a lost silo
/// is dead, Orleans sends calls to it and waits for its part of the grain directory.
/// </summary>
internal sealed partial class SiloEviction(
    LocalSilo silo, ApplicationWatch watch, IClusterMembershipService membership, INeighbors neighbors,
    IOptions<MultiDcGlobalGrainOptions> options, ILogger<SiloEviction> logger)
{
    private readonly EvictionRules rules = new(options.Value.LeaseTime);

    // Only silos that were seen with a lease. The others may not use global grains.
    private readonly Dictionary<SiloAddress, TimeSpan> silences = [];

    /// <summary>Runs during one lease, and returns when it has ended.</summary>
    public async Task RunAsync(SiloLease lease, CancellationToken ended)
    {
        var beganAt = silo.Time.GetTimestamp();
        while (!ended.IsCancellationRequested)
        {
            var nextView = watch.Refreshed;
            var suspects = neighbors.AllowsEviction ? FindSuspects(lease.Record, watch.View) : [];
            var probedAt = silo.Time.GetTimestamp();
            foreach (var suspect in suspects)
            {
                neighbors.Probe(suspect);
            }

            var pause = suspects is [] ? nextView.WaitAsync(ended) : Task.Delay(EvictionRules.ProbePeriod, silo.Time, ended);
            await pause.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var waited = silo.Time.GetElapsedTime(probedAt);
            foreach (var suspect in suspects)
            {
                silences[suspect] = rules.AfterProbe(silences[suspect], waited, neighbors.SinceLastMessageOf(suspect));
                if (rules.MustEvict(silences[suspect], silo.Time.GetElapsedTime(beganAt)))
                {
                    await EvictAsync(suspect, lease, ended);
                }
            }
        }
    }

    private static bool HasLease(SiloAddress member, ApplicationView view) => view.Addresses.Contains(member.ToParsableString());

    private SiloAddress[] FindSuspects(SiloRecord self, ApplicationView view)
    {
        foreach (var other in view.Clusters[self.Cluster].Where(other => other.Address != self.Address))
        {
            silences[SiloAddress.FromParsableString(other.Address)] = rules.InitialSilence;
        }

        var members = membership.CurrentSnapshot;
        var withoutLease = silences.Keys.Where(member => !HasLease(member, view))
            .ToLookup(member => members.GetSiloStatus(member) == SiloStatus.Active);
        foreach (var gone in withoutLease[false])
        {
            silences.Remove(gone);
        }

        return [.. withoutLease[true]];
    }

    private async Task EvictAsync(SiloAddress suspect, SiloLease lease, CancellationToken ended)
    {
        // Orleans does not report whether it could write the verdict. If the suspect stays active, it is probed and evicted again.
        var silence = silences[suspect];
        silences[suspect] = rules.InitialSilence;
        try
        {
            // Orleans queues a verdict until it can write it, even if the suspect recovers. So the membership table must work now.
            var askedAt = silo.Time.GetTimestamp();
            await membership.Refresh(cancellationToken: ended);

            // The watch may have missed a new lease, and the suspect may answer during these reads.
            var view = await watch.RefreshAsync(ended);
            var hasAnswered = neighbors.SinceLastMessageOf(suspect) < rules.LeaseTime + silo.Time.GetElapsedTime(askedAt);
            if (!hasAnswered && !HasLease(suspect, view) && lease.IsHeld && view.Silos.ContainsKey(lease.Record.Id))
            {
                LogEvicting(logger, suspect, silence.TotalSeconds);
                await membership.TryKill(suspect);
            }
        }
        catch (Exception exception)
        {
            var isUsual = exception is MultiDcException || ended.IsCancellationRequested;
            LogNotEvicted(logger, isUsual ? LogLevel.Debug : LogLevel.Warning, suspect, exception.Message);
        }
    }

    [LoggerMessage(6373, LogLevel.Warning, "Silo {Silo} has lost its lease in MultiDc and has not answered for {Seconds:0.0} s, so this "
        + "silo declares it dead. If its process is only paused, it exits when it continues. To tolerate longer pauses, raise LeaseTime")]
    private static partial void LogEvicting(ILogger logger, SiloAddress silo, double seconds);

    [LoggerMessage(EventId = 6374, Message = "Silo {Silo} has no lease and does not answer, but could not be declared dead: {Reason}")]
    private static partial void LogNotEvicted(ILogger logger, LogLevel level, SiloAddress silo, string reason);
}
