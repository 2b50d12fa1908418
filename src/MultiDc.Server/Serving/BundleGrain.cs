using MultiDc.Grains;
using MultiDc.Server.Access;
using MultiDc.Server.Replicas.Placement;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Serving;

/// <inheritdoc/>
/// <remarks>
/// Every silo has an activation of its own. It checks no rights: each replica does that for its part.
/// </remarks>
[GrainType(ClientAddresses.BundleGrainType), NearbyPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class BundleGrain(BundleParts parts, BundleReplies replies, BundleForwarder forwarder) : Grain, IBundleGrain
{
    public Task<BundleReply> SendAsync(Bundle bundle) => parts.ServeAsync(bundle, ClientAddresses.CurrentSource, forwarder);

    public Task<BundleReply> CollectAsync(Guid rest) => replies.CollectAsync(rest);
}
