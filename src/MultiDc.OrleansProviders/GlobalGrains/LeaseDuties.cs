using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>During one lease, carries out the duties that <see cref="SiloState"/> names, reports, and sweeps.</summary>
internal sealed partial class LeaseDuties(
    SiloLease lease, IGlobalGrainRules rules, LocalSilo silo, ApplicationWatch watch, ApplicationRecords records,
    GlobalActivations activations, Claims claims, OwnerHints hints, SiloWarnings warnings, ILogger<LeaseDuties> logger)
{
    private const DeactivationReasonCode Requested = DeactivationReasonCode.RuntimeRequested;
    private const string Unfinished = "did not finish deactivating during the last switch, so its last write may be lost. "
        + "Pause the callers of such grains before the next switch.";

    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(1);

    // New calls wait from the start of a switch. Running transactions get this long to commit, and other silos to object.
    private static readonly TimeSpan SwitchGrace = TimeSpan.FromSeconds(1);

    // Orleans forwards the calls that were queued at a deactivated grain. No silo sees them until they activate the grain again.
    private static readonly TimeSpan ForwardingTime = TimeSpan.FromMilliseconds(250);

    // Each attempt holds back the calls of its types for a moment.
    private static readonly TimeSpan PauseAfterObjection = TimeSpan.FromSeconds(10);

    private readonly SiloClasses classes = rules.DescribeClasses();
    private readonly string[] transactional = rules.FindTransactionalTypes();
    private readonly long beganAt = silo.Time.GetTimestamp();
    private readonly SiloReporter reporter = new(lease, silo, records);
    private TimeSpan? lastSwitchAt;
    private string mode = "on";

    private TimeSpan Now => silo.Time.GetElapsedTime(beganAt);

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

            await TryAsync(() => FollowAsync(ended), ended);
            await next.WaitAsync(LookPause, silo.Time, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Does not wait for the current duty, which can take as long as the slowest grain.</summary>
    public Task ReportLinksAsync(CancellationToken ended) => TryAsync(() => reporter.ReportAsync(silo.State, report: null, ended), ended);

    /// <summary>A status outlives its silo's lease, and says that there may be claims to sweep. The first silo does it.</summary>
    public async Task SweepAsync(ApplicationView view, CancellationToken ended)
    {
        string[] gone = [.. view.Statuses.Keys.Except(view.Silos.Keys).Where(id => !view.AwaitsSuccessor(id))];
        if (gone.Length > 0 && view.Silos.Keys.Min(StringComparer.Ordinal) == lease.Record.Id)
        {
            await claims.SweepAsync(ended);
            await Task.WhenAll(gone.Select(id => records.Keyspace.DeleteAsync(records.Keys.SiloStatus(id), ended)));
        }
    }

    private async Task FollowAsync(CancellationToken ended)
    {
        var state = silo.State;
        var view = state.View;
        LogChanges(view);
        switch (state.NextDuty(Now, hasGrains: reporter.Stored is not { Grains: 0 }))
        {
            case Duty.Hold:
                await HoldAsync(view, ended);
                break;
            case Duty.MoveGrains:
                await activations.DeactivateAsync(MustLeave, "The grain moves to another cluster.", Requested, ended);
                silo.Change(current => current.AfterMove(view, Now));
                break;
            case Duty.CheckSwitch when rules.FindObjection(view) is { } objection:
                silo.Change(current => current.AfterObjection(view.Revision, objection));
                break;
            case Duty.CheckSwitch:
                warnings.RemoveAll(static warning => warning.EndsWith(Unfinished, StringComparison.Ordinal));
                await Task.Delay(SwitchGrace, silo.Time, ended);
                silo.Change(current => current.BeginSwitch(view.Revision));
                break;
            case Duty.RunRound:
                if (state.Switch is { Round: > 0 })
                {
                    await Task.Delay(ForwardingTime, silo.Time, ended);
                }

                await activations.WaitUntilIdleAsync(one => view.Settings.IsSwitching(one.Grain.Type), ended);
                silo.Change(static current => current.BeginRound());
                var count = await EndSwitchedGrainsAsync(view, ended);
                var wasBusy = silo.PassedCalls.EndRound() || count > 0;
                silo.Change(current => current.EndRound(wasBusy));
                break;
            case Duty.Close:
                silo.Change(current => current.Close(view.Revision));
                await EndSwitchedGrainsAsync(view, ended);
                silo.Change(current => current.ConfirmSwitch(view.Revision));
                break;
        }

        await ReportAsync(silo.State, ended);
        await records.ConcludeSwitchAsync(view, ended);
        await FollowDeploymentAsync(view, ended);
    }

    // In the first round, the grains can still call each other. The second one ends those that this has activated again.
    private async Task HoldAsync(ApplicationView view, CancellationToken ended)
    {
        await activations.WaitUntilIdleAsync(one => view.IsHeld(one.Grain), ended);
        var count = await EndHeldGrainsAsync(view, ended);
        silo.Change(current => current.CloseHolds(view));
        count += await EndHeldGrainsAsync(view, ended);
        await activations.RevokeReadsOfAsync(view.IsHeld);
        silo.Change(current => current.ConfirmHolds(view));
        LogHeld(logger, count);
    }

    private async Task<int> EndHeldGrainsAsync(ApplicationView view, CancellationToken ended)
    {
        var present = activations.FindAll(IsStillHeld).ToHashSet();
        foreach (var discarded in await FindDiscardedAsync(view, present, ended))
        {
            if (IsStillHeld(discarded))
            {
                discarded.End();
            }
        }

        // A grain that hangs is cut off, so that it can neither answer nor write any more.
        var held = await activations.DeactivateAsync(
            one => present.Contains(one) && IsStillHeld(one), "The grain is being restored from a backup.", Requested, ended);
        foreach (var ownership in held)
        {
            ownership.WasHeld = true;
            activations.Remove(ownership);
        }

        return held.Length;

        bool IsStillHeld(Ownership one) => view.FindHolds(one.Grain).Any(watch.View.Holds.ContainsKey);
    }

    private async Task<Ownership[]> FindDiscardedAsync(ApplicationView view, HashSet<Ownership> held, CancellationToken ended)
    {
        string[] discarding = [.. view.Holds.Where(static hold => hold.Value.Discards).Select(static hold => hold.Key)];
        if (discarding is [] || held.Count == 0)
        {
            return [];
        }

        var byTag = held.ToLookup(static one => ApplicationKeys.TagOf(one.Grain));
        return await discarding.ToAsyncEnumerable().SelectMany(hold => records.ReadDiscardedAsync(hold, ended))
            .SelectMany(tag => byTag[tag]).ToArrayAsync(ended);
    }

    private async Task FollowDeploymentAsync(ApplicationView view, CancellationToken ended)
    {
        if (view.Settings.Next is not null)
        {
            lastSwitchAt = Now;
        }

        var mustPause = view.Settings.Objection is not null && Now - lastSwitchAt < PauseAfterObjection;
        if (mustPause || AutomaticSwitch.Plan(view, transactional) is not { } next)
        {
            return;
        }

        var planned = view.Settings with { Next = next, Objection = null };
        lastSwitchAt = Now;
        if (await records.TryWriteAsync(view, planned, ended))
        {
            LogSwitch(logger, planned.IsTurningOn ? "all silos agree on which classes are global" : view.Disagreements[0].Description);
        }
    }

    private bool MustLeave(Ownership one) => (one.Claim is not null || one.IsOff) && ClaimRules.MustLeave(silo.State, one.Grain, one.IsOff);

    private async Task<int> EndSwitchedGrainsAsync(ApplicationView view, CancellationToken ended)
    {
        // Another silo may have objected, or the switch may have ended without a silo whose lease is newer.
        var switched = await activations.DeactivateAsync(
            one => watch.View.Revision == view.Revision && view.Settings.IsSwitching(one.Grain.Type), "Global grains are switched.",
            Requested, ended);
        foreach (var unfinished in switched.Where(static one => one.IsValid || one.WasCutOff))
        {
            warnings.Add($"A grain of type '{GlobalTypes.NameOf(unfinished.Grain.Type)}' {Unfinished}");
        }

        Array.ForEach(switched, activations.Remove);
        await activations.RevokeReadsAsync(view.Settings.IsSwitching);
        return switched.Length;
    }

    private Task ReportAsync(SiloState state, CancellationToken ended)
    {
        var grains = state.IsDrained ? activations.All.Count(static one => one.Claim is not null) : activations.Count;
        var report = new SiloReport(state.Seen, grains, state.Objection)
        {
            Classes = classes, Warnings = warnings.Reported, Switch = state.Switch,
            Holds = state.View.Holds.Count > 0 ? state.ConfirmedHolds : null,
            Place = records.Datacenter is { } datacenter ? new(lease.Record.Cluster, datacenter) : null,
        };
        return reporter.ReportAsync(state, report, ended);
    }

    private void LogChanges(ApplicationView view)
    {
        if (view.Settings.Next is null && view.Settings.DescribeMode() is var now && now != mode)
        {
            mode = now;
            LogMode(logger, now == "on" ? LogLevel.Information : LogLevel.Warning, now);
        }
    }

    private async Task TidyAsync(CancellationToken ended)
    {
        using var timer = new PeriodicTimer(silo.TidyPeriod, silo.Time);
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

    [LoggerMessage(6389, LogLevel.Information, "This silo has deactivated {Count} grains for a restore, and holds their calls")]
    private static partial void LogHeld(ILogger logger, int count);

    [LoggerMessage(6390, LogLevel.Information, "This silo has begun a switch of global grains, because {Reason}")]
    private static partial void LogSwitch(ILogger logger, string reason);
}
