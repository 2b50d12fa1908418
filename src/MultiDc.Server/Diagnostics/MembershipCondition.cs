using Microsoft.Extensions.Hosting;
using MultiDc.Client.Health;

namespace MultiDc.Server.Diagnostics;

/// <summary>
/// Adds to the condition of the store that the cluster has declared this silo dead. Orleans then tries to end the process. But the first
/// process of a container may live on, and no other silo ever talks to it again.
/// </summary>
internal sealed class MembershipCondition(
    StoreCondition store, IClusterMembershipService membership, ILocalSiloDetails silo, IHostApplicationLifetime lifetime) : ISiloCondition
{
    public (string Problem, bool IsForGood)? Problem =>
        IsDeclaredDead ? ("the silo's cluster has declared it dead: the process must be restarted", true) : store.Problem;

    // A silo that stops declares itself dead.
    private bool IsDeclaredDead => !lifetime.ApplicationStopping.IsCancellationRequested
        && membership.CurrentSnapshot.Members.TryGetValue(silo.SiloAddress, out var own) && own.Status == SiloStatus.Dead;
}
