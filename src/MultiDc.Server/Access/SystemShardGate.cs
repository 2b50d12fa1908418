using System.Collections.Concurrent;
using System.Reflection;
using MultiDc.Client.OrleansInternals;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.OrleansInternals;

namespace MultiDc.Server.Access;

/// <summary>
/// Allows only silos to call replicas of system shards, such as the ring's. A caller that could write there would control all silos. Any
/// Orleans client can call the grain through a gateway. So every method requires the silos' credential (<see cref="SignedReplica"/>),
/// except the one that returns the replica's status.
/// <para>
/// A system without a key has one datacenter, and so one Orleans cluster. There, requests of silos come from inside the cluster, and those
/// of clients do not. This keeps out every client that identifies itself as one, as Orleans' clients do.
/// </para>
/// </summary>
/// <param name="gate">Checks the credential.</param>
internal sealed class SystemShardGate(SiloAuthenticator gate)
{
    /// <summary>Throws if the request is not allowed.</summary>
    /// <exception cref="UnauthorizedAccessException">The caller is not a silo.</exception>
    public void Require(IIncomingGrainCallContext call)
    {
        // Messages between replicas have the credential among their arguments.
        if (call.InterfaceMethod is not { } method || method.DeclaringType != typeof(IReplicaGrain)
            || method.Name == nameof(IReplicaGrain.GetStatusAsync))
        {
            return;
        }

        if (!gate.HasKey)
        {
            if (ClientIds.IsExternal(call.SourceId))
            {
                gate.Refuse();
            }

            return;
        }

        gate.Require(new SiloCredential(RequestContext.Get(SignedReplica.ContextKey) as byte[]));
    }
}
