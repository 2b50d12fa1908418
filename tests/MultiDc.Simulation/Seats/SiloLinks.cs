using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;
using Orleans;

namespace MultiDc.Simulation;

/// <summary>How the product's code in one process reaches the ring and the other replicas: over the simulated network.</summary>
internal sealed class SiloLinks : IDatacenterLinks
{
    private readonly SeatedGroup group;
    private readonly ReplicaProcess process;

    public SiloLinks(SeatedGroup group, ReplicaProcess process)
    {
        (this.group, this.process) = (group, process);
        var homes = new ReplicaHomes(group.Ring.From(process.Replica.Number));
        var register = GrainStandIn.Create<IHomeRegisterGrain>((method, given) => method switch
        {
            nameof(IHomeRegisterGrain.GetHomeAsync) => homes.GetHomeAsync((string)given[0]!),
            nameof(IHomeRegisterGrain.ClaimAsync) =>
                homes.ClaimAsync((string)given[0]!, (Guid)given[1]!, (bool)given[2]!, (ImmutableArray<string>)given[4]!),
            nameof(IHomeRegisterGrain.CompleteMoveAsync) => homes.CompleteMoveAsync(SeatedGroup.Parse((string)given[0]!), (Guid)given[1]!),
            _ => throw new NotSupportedException(method),
        });
        var ring = GrainStandIn.Create<IRingGrain>((_, _) => Task.FromResult<RingSnapshot?>(group.Keyspaces));
        Grains = GrainStandIn.Create<IGrainFactory>(
            (_, _) => throw new NotSupportedException(), type => type == typeof(IRingGrain) ? ring : register);
    }

    public IGrainFactory Grains { get; }

    public DatacenterId Local => process.Replica.Address.Datacenter;

    public IReadOnlyList<DatacenterId> Datacenters => group.Descriptor.Datacenters;

    public ImmutableArray<DatacenterId> Witnesses => group.Descriptor.Witnesses;

    public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link)
    {
        link = new Link(this, datacenter);
        return true;
    }

    private object Call(ReplicaAddress to, string method, object?[] given) => method switch
    {
        nameof(IReplicaPeerGrain.JoinAsync) => CallAsync(
            to, method, other => other.AdmitAsync(
                    new((DatacenterId)given[0]!, Math.Max(1, (int)given[4]!)), (Guid)given[1]!, (bool)given[2]!)),
        nameof(IReplicaPeerGrain.PresentAsync) => CallAsync(
            to, method, other => other.PresentAsync((DatacenterId)given[0]!, (Presentation)given[1]!)),
        _ => throw new NotSupportedException(method),
    };

    private Task<TReply> CallAsync<TReply>(ReplicaAddress to, string method, Func<SeatedReplica, Task<TReply>> ask) =>
        new PeerCall<TReply>(group, process, to, method, ask).SendAsync();

    private sealed class Link(SiloLinks links, DatacenterId datacenter) : IDatacenterLink
    {
        public DatacenterId Datacenter => datacenter;

        public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
            where TGrain : class, IGrainWithStringKey
        {
            var to = SeatedGroup.Parse(key);
            grain = GrainStandIn.Create<TGrain>((method, given) => links.Call(to, method, given));
            return true;
        }
    }
}

/// <summary>Stands for a grain, or for what makes references to grains.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "a dispatch proxy is derived from")]
internal class GrainStandIn : DispatchProxy
{
    private Func<string, object?[], object> answer = null!;
    private Func<Type, object>? make;

    /// <param name="answer">Answers a call, by the method's name.</param>
    /// <param name="make">Makes what a method returns, by its type.</param>
    public static T Create<T>(Func<string, object?[], object> answer, Func<Type, object>? make = null)
        where T : class
    {
        var standIn = Create<T, GrainStandIn>();
        ((GrainStandIn)(object)standIn).answer = answer;
        ((GrainStandIn)(object)standIn).make = make;
        return standIn;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        make is null ? answer(targetMethod!.Name, args ?? []) : make(targetMethod!.ReturnType);
}

/// <summary>A call from one replica's silo to another's, beside Raft's messages.</summary>
internal sealed class PeerCall<TReply>(
    SeatedGroup group, ReplicaProcess caller, ReplicaAddress to, string method, Func<SeatedReplica, Task<TReply>> ask) : Parcel
{
    private readonly TaskCompletionSource<TReply> answer = new();

    public override ulong Fingerprint => ((ulong)method.Length << 32) | (uint)to.Ordinal;

    public override bool MayBeDoubled => false;

    public Task<TReply> SendAsync()
    {
        if (group.Find(to) is { } there)
        {
            group.World.Network.Send(caller.Replica.Number, there.Number, this);
        }

        // Whoever calls waits for a while.
        return answer.Task;
    }

    public override void Arrive()
    {
        if (group.Find(to)?.Process is { Seated: { } seated } called)
        {
            called.Run(async () => called.Tell(caller.Replica, await AskAsync(seated)));
        }
    }

    private async Task<PeerAnswer> AskAsync(SeatedReplica seated)
    {
        try
        {
            var reply = await ask(seated);
            return new($"{reply}", () => Take(() => answer.TrySetResult(reply)));
        }
        catch (Exception exception) when (exception is not SafetyViolationException)
        {
            return new(exception.Message, () => Take(() => answer.TrySetException(new InvalidOperationException(exception.Message))));
        }
    }

    private void Take(Action reply)
    {
        if (!caller.IsEnded)
        {
            reply();
        }
    }

    public override string Describe() => $"{caller.Replica.Address} calls {method} of {to}";
}

/// <summary>What the other silo answers.</summary>
internal sealed class PeerAnswer(string text, Action arrive) : Parcel
{
    public override ulong Fingerprint => 1;

    public override bool MayBeDoubled => false;

    public override void Arrive() => arrive();

    public override string Describe() => text;
}
