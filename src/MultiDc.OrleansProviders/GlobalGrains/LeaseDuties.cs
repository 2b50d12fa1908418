using System.Diagnostics;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>What a silo does during one lease: it carries out the settings, sends grains home, reports, and sweeps.</summary>
internal sealed partial class LeaseDuties(
    SiloLease lease, IServiceProvider services, LocalSilo silo, ApplicationWatch watch, ApplicationRecords records,
    GlobalActivations activations, Claims claims, OwnerHints hints, ILogger<LeaseDuties> logger)
{
    private const DeactivationReasonCode Requested = DeactivationReasonCode.RuntimeRequested;

    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(10);

    // New calls wait from the start of a switch. Those that run get this long for their calls to other grains.
    private static readonly TimeSpan SwitchGrace = TimeSpan.FromSeconds(1);

    // A silo that has not seen a change yet can place a grain here after the move. So the move is repeated this long after the change.
    private static readonly TimeSpan[] RepeatedMoves = [TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(30)];

    private string? followed;
    private long followedAt;
    private int repeatedMoves;
    private string? objection;
    private string mode = "on";
    private SiloReport? reported;
    private long reportedAt;

    public async Task RunAsync(CancellationToken ended)
    {
        TidyAsync(ended).Ignore();
        while (lease.IsHeld && !ended.IsCancellationRequested)
        {
            var (next, view) = (watch.Refreshed, watch.View);
            if (!view.Silos.ContainsKey(lease.Record.Id))
            {
                return;
            }

            await TryAsync(() => FollowAsync(view, ended), ended);
            await next.WaitAsync(LookPause, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>A status outlives its silo's lease, and says that there may be claims to sweep. The first silo does it.</summary>
    public async Task SweepAsync(ApplicationView view, CancellationToken ended)
    {
        string[] gone = [.. view.Statuses.Keys.Except(view.Silos.Keys)];
        if (gone.Length > 0 && view.Silos.Keys.Min(StringComparer.Ordinal) == lease.Record.Id)
        {
            await claims.SweepAsync(ended);
            await Task.WhenAll(gone.Select(id => records.Keyspace.DeleteAsync(records.Keys.SiloStatus(id), ended)));
        }
    }

    private async Task FollowAsync(ApplicationView view, CancellationToken ended)
    {
        // Grains need another place only if the settings or the clusters change.
        var situation = $"{view.Revision} {string.Join(' ', view.Clusters.Select(static one => one.Key).Order(StringComparer.Ordinal))}";
        var isDrained = !view.IsOpen(silo.Cluster);
        if (situation != followed || (isDrained && view.Settings.Next is null && reported?.Grains > 0))
        {
            await (view.Settings.Next is null ? MoveAsync(view, ended) : SwitchAsync(view, ended));
            followed = situation;
            followedAt = Stopwatch.GetTimestamp();
            repeatedMoves = 0;
        }
        else if (view.Settings.Next is null && repeatedMoves < RepeatedMoves.Length
            && Stopwatch.GetElapsedTime(followedAt) > RepeatedMoves[repeatedMoves])
        {
            repeatedMoves++;
            await MoveAsync(view, ended);
        }

        var grains = isDrained ? activations.All.Count(static one => one.Claim is not null) : activations.Count;
        var status = new SiloReport(view.Revision, grains, objection);
        if (status != reported && (status.Seen != reported?.Seen || isDrained || Stopwatch.GetElapsedTime(reportedAt) > ReportPeriod))
        {
            // The condition keeps a late write from undoing a newer answer.
            await records.Keyspace.BatchAsync(
                [Conditions.Is(records.Keys.GlobalSettings, view.Revision)],
                [Do.PutBytes(records.Keys.SiloStatus(lease.Record.Id), StoredValue.OfJson(status))], ended);
            (reported, reportedAt) = (status, Stopwatch.GetTimestamp());
        }

        await records.ConcludeSwitchAsync(view, ended);
    }

    private async Task MoveAsync(ApplicationView view, CancellationToken ended)
    {
        objection = null;
        if (view.Settings.DescribeMode() is var now && now != mode)
        {
            mode = now;
            LogMode(logger, now == "on" ? LogLevel.Information : LogLevel.Warning, now);
        }

        // Deleted or restored settings turn a type on without a switch.
        await activations.DeactivateAsync(
            one => one.IsOff ? !watch.View.Settings.IsOff(one.Grain.Type) : one.Claim is not null && IsAway(one.Grain),
            "The grain moves to another cluster.", Requested, ended);

        bool IsAway(GrainId grain) => silo.Place(view, grain) != silo.Cluster;
    }

    private async Task SwitchAsync(ApplicationView view, CancellationToken ended)
    {
        objection = new GlobalGrainRules(services).FindObjection(view);
        if (objection is null)
        {
            await Task.Delay(SwitchGrace, ended);
            silo.Close(view);

            // Another silo may have objected, or this silo's earlier answer may have ended the switch.
            var closed = await activations.DeactivateAsync(
                one => watch.View.Revision == view.Revision && view.Settings.IsSwitching(one.Grain.Type), "Global grains are switched.",
                Requested, ended);
            Array.ForEach(closed, activations.Remove);
        }
    }

    private async Task TidyAsync(CancellationToken ended)
    {
        using var timer = new PeriodicTimer(OwnerHints.GenerationLength);
        while (await timer.WaitForNextTickAsync(ended))
        {
            hints.Age();
            await TryAsync(() => SweepAsync(watch.View, ended), ended);
        }
    }

    private async Task TryAsync(Func<Task> duty, CancellationToken ended)
    {
        try
        {
            await duty();
        }
        catch (Exception exception)
        {
            LogFailed(logger, ended.IsCancellationRequested ? LogLevel.Debug : LogLevel.Warning, exception.Message);
        }
    }

    [LoggerMessage(EventId = 6355, Message = "Global grains are {Mode}")]
    private static partial void LogMode(ILogger logger, LogLevel level, string mode);

    [LoggerMessage(EventId = 6356, Message = "The upkeep of global grains has failed, and is repeated: {Reason}")]
    private static partial void LogFailed(ILogger logger, LogLevel level, string reason);
}
