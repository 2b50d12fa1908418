using Microsoft.Extensions.Options;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Runtime.Placement;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>One lease of this silo.</summary>
internal sealed class SiloLease(SiloRecord record, IHeldLock held)
{
    private volatile bool isLost;

    public SiloRecord Record => record;

    /// <summary>Reads the clock. Once it is false, it stays false.</summary>
    public bool IsHeld
    {
        get
        {
            if (!held.IsHeld)
            {
                isLost = true;
            }

            return !isLost;
        }
    }
}

/// <summary>What this silo may do with global grains now. <see cref="SiloUpkeep"/> changes it.</summary>
internal sealed class LocalSilo(
    ApplicationWatch watch, ILocalSiloDetails details, IClusterMembershipService membership, IOptions<MultiDcGlobalGrainOptions> options)
{
    private readonly Func<GrainId, string?>? home = options.Value.Home;
    private volatile SiloLease? lease;
    private volatile bool isStopping;
    private ulong closedRevision;

    public string Cluster { get; } = details.ClusterId;

    public ApplicationView View => watch.View;

    /// <summary>Null unless it is held.</summary>
    public SiloLease? Lease { get => lease is { IsHeld: true } held ? held : null; set => lease = value; }

    /// <summary>Why the last attempt to get a lease has failed.</summary>
    public Exception? LeaseFailure { get; set; }

    public bool IsStopping { get => isStopping; set => isStopping = value; }

    public string DescribeLackOfLease() =>
        $"silo {details.SiloAddress} of cluster '{Cluster}' has no lease in MultiDc{(LeaseFailure is { } why ? $": {why.Message}" : "")}";

    /// <summary>From now on, the types that these settings switch are not activated here.</summary>
    public void Close(ApplicationView view) => Interlocked.Exchange(ref closedRevision, view.Revision);

    public bool IsClosed(ApplicationView view, GrainType type) =>
        view.Settings.IsSwitching(type) && Volatile.Read(ref closedRevision) == view.Revision;

    /// <summary>The cluster for a grain without an owner. Null if there is none.</summary>
    public string? Place(ApplicationView view, GrainId grain) =>
        view.Place(grain, home?.Invoke(grain), Cluster, isStopping && view.Clusters[Cluster].Count() <= 1 ? Cluster : null);

    /// <summary>Orleans also places grains on members without a lease. While there is one, the current call asks for this silo.</summary>
    public void AvoidMembersWithoutLease(ApplicationView view)
    {
        if (RequestContext.Get(IPlacementDirector.PlacementHintKey) is null && membership.CurrentSnapshot.Members.Values
            .Any(member => member.Status == SiloStatus.Active && !view.Addresses.Contains(member.SiloAddress.ToParsableString())))
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, details.SiloAddress);
        }
    }

    /// <summary>Two clusters may have one ClusterId, so the membership decides.</summary>
    public bool IsInCluster(SiloRecord silo) => silo.Cluster == Cluster
        && membership.CurrentSnapshot.GetSiloStatus(SiloAddress.FromParsableString(silo.Address))
            is not (SiloStatus.None or SiloStatus.Dead);
}
