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
/// Silos of release 0.1.0 do not send the credential, and must be served during a rolling upgrade. This class finds out by itself when the
/// upgrade is complete. It rejects requests without a credential when both are true: the ring, in this replica's own state, has silos of
/// every datacenter and none of that release; and no other replica of the shard was last presented by such a silo. The ring is durable, and
/// shows what the ring grains of all datacenters see. Presentations are repeated whenever a replica is opened, so a datacenter that goes
/// back to 0.1.0 is accepted again. Both come only from callers with the credential.
/// </para>
/// <para>
/// Until then, strangers can do what a silo of 0.1.0 does, and no more (<see cref="EarlierRequests"/>): a write must follow from the stored
/// record, so that it stays readable. Through <see cref="IRingGrain"/> they could change the ring just as much, except for its members,
/// which the next refresh corrects, and the homes of replicas.
/// </para>
/// <para>
/// A system without a key has one datacenter, and so one Orleans cluster. There, requests of silos come from inside the cluster, and those
/// of clients do not. This keeps out every client that identifies itself as one, as Orleans' clients do.
/// </para>
/// </summary>
/// <param name="gate">Checks the credential.</param>
/// <param name="links">The datacenters.</param>
/// <param name="readRing">Reads the ring from this replica's state. Null if there is none, or it is not readable.</param>
internal sealed class SystemShardGate(SiloAuthenticator gate, IDatacenterLinks links, Func<Task<RingSnapshot?>> readRing)
{
    private readonly ConcurrentDictionary<ReplicaPlace, int> protocols = new();
    private volatile bool hasSeenAllDatacenters;

    /// <summary>True if silos of release 0.1.0 are not served either, because the system enforces rights.</summary>
    public bool IsStrict { get; init; }

    /// <summary>Notes the protocol of the silo from which another replica of the shard was last presented.</summary>
    public void Hear(ReplicaPlace replica, int protocol) => protocols[replica] = protocol;

    /// <summary>Throws if the request is not allowed.</summary>
    /// <exception cref="UnauthorizedAccessException">The caller is not a silo.</exception>
    public async ValueTask RequireAsync(IIncomingGrainCallContext call)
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

        var shown = new SiloCredential(RequestContext.Get(SignedReplica.ContextKey) as byte[]);
        if (IsStrict || !shown.Proof.IsEmpty || !EarlierRequests.Has(
            method.Name, call.Request.GetArgumentCount() > 0 ? call.Request.GetArgument(0) : null) || !await HasEarlierSilosAsync())
        {
            gate.Require(shown);
        }
    }

    private async Task<bool> HasEarlierSilosAsync()
    {
        if (protocols.Values.Any(static protocol => protocol == 0) || await readRing() is not { } ring)
        {
            return true;
        }

        // Later, a datacenter without silos was removed. It is not one whose silos have yet to report their version.
        hasSeenAllDatacenters |= links.FoundingDatacenters.All(datacenter => ring.Members.Any(member => member.Datacenter == datacenter));
        return !hasSeenAllDatacenters || ring.Members.Any(member => member.Protocol == 0 && links.Datacenters.Contains(member.Datacenter));
    }
}
