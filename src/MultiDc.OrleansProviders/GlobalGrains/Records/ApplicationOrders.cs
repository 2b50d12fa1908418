using MultiDc.Client;
using MultiDc.OrleansProviders.SecondClusters;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>What operators do with global grains. Each order waits for its end, and can be repeated.</summary>
internal sealed class ApplicationOrders(MultiDcKeyspace keyspace, string application, TimeProvider? time = null)
{
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(100);

    private readonly ApplicationRecords records = new(keyspace.WithReadLevel(ReadLevel.Linearizable), new(application));

    public Task<ApplicationView> ReadAsync(CancellationToken cancellationToken) => records.ReadAsync(cancellationToken);

    /// <summary>The silo that owns a grain. Null if none does.</summary>
    public async Task<SiloRecord?> LocateAsync(GrainId grain, CancellationToken cancellationToken) =>
        await records.Keyspace.GetEntryAsync(records.Keys.Owner(grain), cancellationToken) is { } entry
            ? (await ReadAsync(cancellationToken)).Silos.GetValueOrDefault(StoredValue.JsonOf<Claim>(entry).Silo)
            : null;

    public async Task DrainAsync(string cluster, CancellationToken cancellationToken)
    {
        await ChangeAsync(
            view => !IsOpen(view, cluster) ? null
                : view.Clusters.Count(other => view.IsOpen(other.Key)) == 1 ? throw Refuse($"'{cluster}' is the last open cluster")
                : view.Settings with { Drained = [.. view.Settings.Drained, cluster] },
            cancellationToken);
        await UntilAsync(
            view => view.IsOpen(cluster) ? throw Refuse($"somebody has opened '{cluster}' again") : view.IsDrained(cluster),
            cancellationToken);
    }

    public async Task OpenAsync(string cluster, CancellationToken cancellationToken)
    {
        await ChangeAsync(
            view => IsOpen(view, cluster) ? null : view.Settings with { Drained = [.. view.Settings.Drained.Except([cluster])] },
            cancellationToken);
        await UntilAsync(static view => view.Silos.Values.All(silo => view.AnswerOf(silo) is not null), cancellationToken);
    }

    /// <param name="types">Empty: all.</param>
    /// <param name="cancellationToken">Ends the wait, but not the switch.</param>
    public Task TurnOffAsync(string[] types, CancellationToken cancellationToken) =>
        SwitchAsync(view => PlanOff(view, types), cancellationToken);

    /// <param name="clusters">All clusters of the application. One with neither leases nor records could not be seen otherwise.</param>
    /// <param name="cancellationToken">Ends the wait, but not the switch.</param>
    public async Task TurnOnAsync(string[] clusters, CancellationToken cancellationToken)
    {
        var running = await RunningSilo.ReadAllAsync(records, cancellationToken);
        await SwitchAsync(view => PlanOn(view, clusters, running), cancellationToken);
    }

    private static string[] PlanOff(ApplicationView view, string[] types)
    {
        if (DeployedClasses.FindUnknownType(view, types) is { } unknown)
        {
            throw Refuse(unknown);
        }

        string[] off = [.. view.Settings.OffByOperator.Union(types)];
        return types is [] || off.Contains(GlobalSettings.AllTypes)
            ? [GlobalSettings.AllTypes]
            : GlobalSettings.ListOff([.. view.Settings.OffUntilAgreed.Except(off)], off);
    }

    private static string[] PlanOn(ApplicationView view, string[] clusters, StoredSilo[] running)
    {
        if (clusters.FirstOrDefault(name => !view.Clusters.Contains(name)) is { } missing)
        {
            throw Unknown(view, missing);
        }

        var global = DeployedClasses.AllOf(view).SelectMany(static classes => classes.Global).ToHashSet();
        if (running.Select(static one => one.Silo).FirstOrDefault(silo => global.Overlaps(silo.Unmarked.Concat(silo.Marked))) is { } old)
        {
            var address = SiloAddress.FromParsableString(old.Address);
            throw Refuse($"silo {address} of cluster '{old.Cluster}' has no lease. Give all silos UseMultiDcGlobalGrains() first");
        }

        return DeployedClasses.FindObjection(view, stayingOff: []) is { } objection ? throw Refuse(objection) : [];
    }

    private static bool IsOpen(ApplicationView view, string cluster) =>
        view.Clusters.Contains(cluster) || view.Settings.Drained.Contains(cluster) ? view.IsOpen(cluster) : throw Unknown(view, cluster);

    private static MultiDcRejectedException Unknown(ApplicationView view, string cluster) => Refuse(
        $"no silo of cluster '{cluster}' runs with UseMultiDcGlobalGrains(). Known clusters: "
        + string.Join(", ", view.Summarize().Select(static one => one.Cluster).DefaultIfEmpty("none")));

    private static MultiDcRejectedException Refuse(string why) => new(RejectionReason.PreconditionFailed, why);

    private async Task SwitchAsync(Func<ApplicationView, string[]> off, CancellationToken cancellationToken)
    {
        string[] wanted = [];
        await ChangeAsync(
            view => (wanted = off(view)).SequenceEqual(view.Settings.Off) ? null : view.Settings with { Next = wanted, Objection = null },
            cancellationToken);
        var settings = (await UntilAsync(static _ => true, cancellationToken)).Settings;

        // The silos may have switched their own types right afterwards.
        var isDone = settings.Off.SequenceEqual(wanted)
            || (settings.Objection is null && settings.OffByOperator.SequenceEqual((settings with { Off = wanted }).OffByOperator));
        if (!isDone)
        {
            throw Refuse(settings.Objection ?? "somebody has switched again");
        }
    }

    private async Task ChangeAsync(Func<ApplicationView, GlobalSettings?> change, CancellationToken cancellationToken)
    {
        ApplicationView view;
        do
        {
            view = await UntilAsync(static _ => true, cancellationToken);
        }
        while (change(view) is { } next && !await records.TryWriteAsync(view, next, cancellationToken));
    }

    // It also waits for the end of a switch.
    private async Task<ApplicationView> UntilAsync(Func<ApplicationView, bool> isDone, CancellationToken cancellationToken)
    {
        while (true)
        {
            var view = await ReadAsync(cancellationToken);
            if (view.Settings.Next is null && isDone(view))
            {
                return view;
            }

            await records.ConcludeSwitchAsync(view, cancellationToken);
            await Task.Delay(LookPause, time ?? TimeProvider.System, cancellationToken);
        }
    }
}
