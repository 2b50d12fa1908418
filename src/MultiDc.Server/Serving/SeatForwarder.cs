using System.Collections.Concurrent;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;
using Orleans.Serialization.Invocation;

namespace MultiDc.Server.Serving;

/// <summary>
/// Passes calls for a seat on to the member that has taken it over. Clients and other replicas use only the addresses of seats, so they do
/// not notice that a replica has moved.
/// </summary>
internal sealed class SeatForwarder(IGrainFactory grains) : ISeatForwarder
{
    private static readonly HashSet<string> AnsweredByAnyMember =
    [
        nameof(IReplicaGrain.GetStatusAsync), nameof(IReplicaGrain.WatchAsync), nameof(IReplicaGrain.ReadStaleAsync),
        nameof(IReplicaGrain.ReadAtLeastAsync), nameof(IReplicaGrain.ReadByFollowerAsync),
    ];

    private readonly ConcurrentDictionary<ReplicaAddress, ReplicaGrain> here = new();

    public void Leave(ReplicaAddress member)
    {
        if (!member.IsSeat())
        {
            Find(member.Seat())?.Leave();
        }
    }

    /// <summary>A member or its seat has a grain on this silo now.</summary>
    public void Open(ReplicaAddress member, ReplicaGrain grain) => here[member] = grain;

    /// <summary>The member's grain ends.</summary>
    public void Close(ReplicaAddress member, ReplicaGrain grain) => here.TryRemove(KeyValuePair.Create(member, grain));

    /// <summary>The member's grain on this silo. Null if it has none.</summary>
    public ReplicaGrain? Find(ReplicaAddress member) => here.GetValueOrDefault(member);

    /// <summary>True if the call is a client's that only the leader can serve.</summary>
    public static bool NeedsLeader(IIncomingGrainCallContext call) => IsOfClient(call) && !AnsweredByAnyMember.Contains(call.MethodName);

    /// <summary>True if the call is for a replica, and not one of Orleans' own.</summary>
    public static bool IsOfReplica(IIncomingGrainCallContext call) =>
        IsOfClient(call) || call.InterfaceMethod.DeclaringType == typeof(IReplicaPeerGrain)
        || call.InterfaceMethod.DeclaringType == typeof(IAcceptorGrain);

    /// <summary>Calls the member instead.</summary>
    public async Task PassOnAsync(IIncomingGrainCallContext call, ReplicaAddress member)
    {
        // Requests of clients can run on any scheduler, so they need no further message. Those of other replicas belong on the member's
        // own.
        var local = Find(member);
        object target = local is not null && IsOfClient(call)
            ? local
            : grains.GetGrain(call.InterfaceMethod.DeclaringType!, member.ToString());
        await PassOnAsync(call, target);
    }

    /// <summary>Lets another object answer the call.</summary>
    public static Task PassOnAsync(IIncomingGrainCallContext call, object target)
    {
        call.Request.SetTarget(new Target(target));
        return call.Invoke();
    }

    /// <summary>True if the call is a client's.</summary>
    public static bool IsOfClient(IIncomingGrainCallContext call) => call.InterfaceMethod.DeclaringType == typeof(IReplicaGrain);

    private sealed class Target(object target) : ITargetHolder
    {
        public object GetTarget() => target;

        public object? GetComponent(Type componentType) => null;
    }
}
