using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;
using Orleans.Services;

// Not the folder's namespace: Orleans finds a grain service by a hash of its interface's full name, also in silos of the previous release.
namespace MultiDc.Server.Placement;

/// <summary>Reports to the other silos of the cluster which replicas this silo's store holds.</summary>
[Alias("MultiDc.IReplicaHomeService")]
internal interface IReplicaHomeService : IGrainService
{
    /// <summary>Returns what the store has of the replica.</summary>
    [Alias("GetHolding")]
    Task<ReplicaHolding> GetHoldingAsync(string replica);

    /// <summary>Returns the id of the silo's store.</summary>
    [Alias("GetStore")]
    Task<Guid> GetStoreAsync();

    /// <summary>Makes the silo's store the home of a member that takes a seat over, if the ring says so.</summary>
    /// <returns>Null if it is the home. Otherwise the reason.</returns>
    [Alias("TakeMember")]
    Task<string?> TakeMemberAsync(string member);

    /// <summary>Returns what the silo has of the ring's shard, see <see cref="FoundingRivals"/>.</summary>
    [Alias("GetRingClaim")]
    Task<RingClaim> GetRingClaimAsync();

    /// <summary>
    /// An operator says that a silo never comes back. True if this one has waited for it, see <see cref="FoundingRivals"/>.
    /// </summary>
    [Alias("GiveUpRival")]
    Task<bool> GiveUpRivalAsync(string silo);

    /// <summary>Writes the <see cref="BootstrapMarker"/>. Returns true if the silo belongs to a system already.</summary>
    [Alias("AllowBootstrap")]
    Task<bool> AllowBootstrapAsync();

    /// <summary>Returns the newest ring that the silo has seen, also before it was restarted. Null if it has seen none.</summary>
    [Alias("GetRing")]
    Task<RingSnapshot?> GetRingAsync();

    /// <summary>
    /// Another silo with the same store is about to open a replica. If it runs here, it hands over its leadership and ends.
    /// </summary>
    [Alias("Release")]
    Task ReleaseAsync(string replica);

    /// <summary>Tells the silo which silos of its datacenter are drained.</summary>
    [Alias("SetLeaving")]
    Task SetLeavingAsync(ImmutableArray<string> silos);

    /// <summary>Returns which silos of its datacenter are drained. Null if nobody has told the silo yet.</summary>
    [Alias("GetLeaving")]
    Task<string[]?> GetLeavingAsync();

    /// <summary>Tells the silo that a grain may have another place now.</summary>
    [Alias("ForgetPlace")]
    Task ForgetPlaceAsync(string key);

    /// <summary>Changes how many bytes per second the silo may send in snapshots. Null: as in its configuration.</summary>
    [Alias("SetRefillRate")]
    Task SetRefillRateAsync(long? bytesPerSecond);
}
