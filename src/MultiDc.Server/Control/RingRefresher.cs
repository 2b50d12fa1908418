using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Reads the ring for an activation of the <see cref="RingGrain"/>, and writes what this datacenter knows better: its silos, the keyspaces
/// of its configuration, and the hours that have passed for dropped keyspaces.
/// </summary>
internal sealed partial class RingRefresher(
    RingShard shard, RingView view, RingMemory memory, IDatacenterLinks links, ISiloTopology topology, ISiloStores stores,
    KeyspaceOrders keyspaces, DropCountdown countdown, ReplicaUpkeep replicas, ILogger<RingRefresher> logger)
{
    private bool hasRefreshed;
    private bool wasOutside;

    /// <summary>
    /// The ring for callers. A remembered ring may lack the newest keyspaces, and clients would believe that they do not exist. So it is
    /// served only after an attempt to read the ring's shard has failed.
    /// </summary>
    public RingSnapshot? Served => hasRefreshed || !shard.IsRemembered ? shard.Latest : null;

    /// <summary>Begins with the last ring that was seen before.</summary>
    public async Task RecallAsync(GrainId grain)
    {
        // The datacenter's other silos have seen the ring, even if its shard cannot be reached because a silo has died.
        var recalled = await memory.RecallAsync(grain);
        shard.Recall(view.Ring is { Version.Value: > 0 } seen && !(recalled?.Version.Value > seen.Version.Value) ? seen : recalled);
    }

    /// <summary>Refreshes the ring once, and wakes the replicas that it lists.</summary>
    /// <param name="grain">The ring grain.</param>
    /// <param name="hasMoved">Finds out whether the grain belongs on another silo now.</param>
    /// <returns>False if the activation must end.</returns>
    public async Task<bool> RefreshAsync(GrainId grain, Func<Task<bool>> hasMoved)
    {
        try
        {
            // An activation that began while its silo was alone in the datacenter ends here, so that all callers reach the same one.
            var mustEnd = await hasMoved();
            if (!mustEnd)
            {
                await ListSilosAsync(topology.SilosOf(links.Local));
                await KeepAsync(grain);
                await replicas.WakeAsync();
            }

            return !mustEnd;
        }
        catch (Exception exception)
        {
            // The next refresh tries again. Until then the last snapshot is used.
            LogRefreshFailed(logger, links.Local, exception);
            return true;
        }
        finally
        {
            hasRefreshed = true;
        }
    }

    private async Task ListSilosAsync(IReadOnlyList<SiloPlace> silos)
    {
        // The ring's own shard may have moved to replicas that are not in this silo's configuration. If the silo has lost its disk, only
        // the others know where they are.
        if (view.Ring.Version == default && await stores.GetNewestRingAsync(silos) is { } told)
        {
            view.Learn(told);
        }

        var outcome = await shard.RefreshAsync(ring => IsOutside(ring) ? ring
            : keyspaces.WithConfigured(ring.WithMembersOf(links.Local, PresentSilos.ToMembers(silos, ring))));
        if (outcome is not Applied)
        {
            LogNotRefreshed(logger, links.Local, outcome);

            // The ring's shard may have got replicas of which only their own silos know.
            if (await stores.GetNewestRingAsync(silos) is { RingShard: { } own } newest
                && !own.Equals(view.Ring.RingShard))
            {
                view.Learn(newest);
            }
        }
    }

    private async Task KeepAsync(GrainId grain)
    {
        if (shard.Latest is { } ring && !shard.IsRemembered)
        {
            await memory.KeepAsync(grain, ring);
            if (countdown.FindDue(ring) is { Count: > 0 } due)
            {
                await shard.ChangeAsync(now => due.Aggregate(now, static (next, dropped) => next.WithHourPassed(dropped)));
            }
        }
    }

    // The silos of a datacenter that was removed may run, or be started again, but do not belong to the system any more.
    private bool IsOutside(RingSnapshot ring)
    {
        var isOutside = view.IsRemovedFrom(ring) || new SystemDatacenters(links).IsOutside(ring);
        if (isOutside && !wasOutside)
        {
            LogOutside(logger, links.Local);
        }

        return wasOutside = isOutside;
    }

    [LoggerMessage(1101, LogLevel.Debug, "Datacenter {Datacenter} could not refresh its ring: {Outcome}")]
    private static partial void LogNotRefreshed(ILogger logger, DatacenterId datacenter, WriteResult outcome);

    [LoggerMessage(1102, LogLevel.Warning, "Datacenter {Datacenter} could not refresh its ring")]
    private static partial void LogRefreshFailed(ILogger logger, DatacenterId datacenter, Exception exception);

    [LoggerMessage(
        1353, LogLevel.Warning,
        "Datacenter {Datacenter} does not belong to the system: it was removed, or 'multidc datacenter add' has not added it yet")]
    private static partial void LogOutside(ILogger logger, DatacenterId datacenter);
}
