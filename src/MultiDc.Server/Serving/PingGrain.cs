using MultiDc.Grains;
using MultiDc.Server.Replicas.Placement;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Serving;

/// <inheritdoc/>
/// <remarks>Every silo has an activation of its own, as with <see cref="Replicas.Transport.RaftReceiverGrain"/>.</remarks>
[PreferLocalPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class PingGrain : Grain, IPingGrain
{
    public Task PingAsync() => Task.CompletedTask;
}
