using MultiDc.Ring;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>A running silo.</summary>
/// <param name="Silo">Its name.</param>
/// <param name="StoreId">Its store. Null if the silo did not answer.</param>
internal sealed record RunningStore(string Silo, Guid? StoreId);

/// <summary>Decides whether a silo can be forgotten or removed, and which store was its last one. Pure.</summary>
/// <param name="StoreId">The store to retire.</param>
/// <param name="IsDone">True if it was retired before, so that nothing is left to write.</param>
/// <param name="Replicas">The number of replicas whose home it still is.</param>
/// <param name="Refusal">Why nothing can be written now. Null if it can.</param>
internal sealed record RetirementPlan(Guid StoreId, bool IsDone, int Replicas, Rejected? Refusal)
{
    /// <summary>Makes the plan.</summary>
    /// <param name="datacenter">The datacenter.</param>
    /// <param name="silo">The silo's name, or the id of a store that was never registered.</param>
    /// <param name="registered">What the register knows.</param>
    /// <param name="running">The silos that Orleans lists as running in the datacenter.</param>
    /// <param name="keyspaces">All keyspaces.</param>
    /// <param name="drained">
    /// To remove a silo: the silos that all replicas leave. It may run, but must be one of them and have no replicas. Null: forget a lost
    /// silo.
    /// </param>
    public static RetirementPlan For(
        DatacenterId datacenter, string silo, RegisteredStores registered, IReadOnlyCollection<RunningStore> running,
        IEnumerable<KeyspaceDescriptor> keyspaces, IReadOnlyCollection<string>? drained = null)
    {
        // Names may begin with the datacenter.
        var full = $"{datacenter}/{silo}";
        if (running.Any(one => one.Silo == full) || registered.LastStores.ContainsKey(full))
        {
            silo = full;
        }

        var own = running.FirstOrDefault(one => one.Silo == silo);
        var wasRemoved = drained is not null && own?.StoreId is { } present && registered.Successors.ContainsKey(present);
        if (own is not null && !wasRemoved && drained?.Contains(silo) != true)
        {
            return Refuse(RejectionReason.PreconditionFailed, drained is null
                ? $"Orleans lists silo {Shown(silo)} as running. If it runs, stop it first. If it has just died, try again in a minute"
                : $"silo {Shown(silo)} runs and takes replicas. Let them leave it first, with 'multidc silo drain {Shown(silo)}'");
        }

        if (running.FirstOrDefault(static one => one.StoreId is null) is { } silent)
        {
            return Refuse(RejectionReason.Unavailable, $"silo {Shown(silent.Silo)} does not say which store it has. Try again");
        }

        running = [.. running.Where(one => one != own)];
        var unregistered = registered.Homes.Values.Distinct()
            .Where(store => !registered.Owners.ContainsKey(store) && running.All(one => one.StoreId != store)).ToArray();
        if ((own?.StoreId ?? FindStore(silo, registered, unregistered)) is not { } lost)
        {
            return Refuse(RejectionReason.InvalidArgument, DescribeUnknown());
        }

        var replicas = registered.Homes.Values.Count(home => home == lost);
        if (registered.Successors.ContainsKey(lost))
        {
            return new(lost, true, replicas, null);
        }

        if (running.FirstOrDefault(one => one.StoreId == lost) is { } there)
        {
            if (drained is not null && own is null)
            {
                // Its store stays in use, so there is nothing to retire.
                return new(lost, true, 0, null);
            }

            return Refuse(RejectionReason.PreconditionFailed, drained is not null
                ? $"silos {Shown(silo)} and {Shown(there.Silo)} share a store. Stop {Shown(silo)}, and try again"
                : $"silo {Shown(there.Silo)} has the store of silo {Shown(silo)}, {lost}, so nothing of it is lost");
        }

        if (registered.Owners.TryGetValue(lost, out var owner) && owner != $"{datacenter}/{silo}")
        {
            return Refuse(
                RejectionReason.PreconditionFailed,
                $"the store of silo {Shown(silo)} moved to silo {Shown(owner[(owner.IndexOf('/') + 1)..])}. "
                + "If that one is lost, forget it");
        }

        if (drained is not null && replicas > 0)
        {
            return Refuse(
                RejectionReason.PreconditionFailed,
                $"silo {Shown(silo)} still has {(replicas == 1 ? "one replica" : $"{replicas} replicas")}. 'multidc balance' shows the "
                + "progress. If the silo is lost, use 'multidc silo forget'");
        }

        // A store takes only one replica of a shard, and a retired one takes none.
        var left = running.Select(static one => one.StoreId!.Value).Distinct().Count(store => !registered.Successors.ContainsKey(store));
        var most = keyspaces.MaxBy(keyspace => keyspace.ReplicasIn(datacenter));
        var needed = Math.Max(1, most?.ReplicasIn(datacenter) ?? 0);
        return left >= needed ? new(lost, false, replicas, null) : Refuse(
            RejectionReason.PreconditionFailed,
            $"{datacenter} has {left} {(left == 1 ? "silo" : "silos")} left and {most?.Name ?? "the ring"} needs {needed}: "
            + $"start {(needed - left == 1 ? "one" : needed - left)} more");

        // As operators write it.
        string Shown(string name) => name.StartsWith($"{datacenter}/", StringComparison.Ordinal) ? name : $"{datacenter}/{name}";

        string DescribeUnknown()
        {
            var names = running.Select(static one => one.Silo).Concat(registered.LastStores.Keys).Select(Shown);
            var stores = unregistered.Where(store => !registered.Successors.ContainsKey(store))
                .Select(store => Shown($"{store}")).ToArray();
            return $"there is no silo {Shown(silo)}. There are {string.Join(", ", names.Distinct().Order(StringComparer.Ordinal))}"
                + (stores.Length == 0 ? "" : $". Silos that were never registered are named by their stores: {string.Join(", ", stores)}");
        }
    }

    private static Guid? FindStore(string silo, RegisteredStores registered, Guid[] unregistered) =>
        registered.LastStores.ContainsKey(silo) ? registered.StoreOf(silo)
        : Guid.TryParse(silo, out var id) && unregistered.Contains(id) ? id
        : null;

    private static RetirementPlan Refuse(RejectionReason reason, string detail) => new(default, false, 0, new(reason, detail));
}
