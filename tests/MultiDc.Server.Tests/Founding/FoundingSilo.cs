using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Founding;

/// <summary>A silo of a <see cref="LateFounderWorld"/>, with the product's founder and a possibly outdated copy of the ring.</summary>
internal sealed class FoundingSilo(LateFounderWorld world, DatacenterId datacenter, MemoryReplicaStore store)
{
    private readonly FakeTimeProvider time = new();
    private HashSet<ReplicaAddress> opening = [];

    public DatacenterId Datacenter => datacenter;

    public MemoryReplicaStore Store { get; set; } = store;

    public RingSnapshot Ring { get; set; } = world.Ring;

    /// <summary>Its calls may still arrive, but it never sees their replies.</summary>
    public void Crash() => opening = [];

    /// <summary>Begins one attempt to open a replica, unless one is under way.</summary>
    public async Task TryOpenAsync(ReplicaAddress replica)
    {
        var process = opening;
        var used = Store;
        if (!process.Add(replica))
        {
            return;
        }

        var result = await NewFounder(used, () => process == opening).TryOpenAsync(replica);
        process.Remove(replica);
        if (result is Opened opened)
        {
            world.Opened(replica, used, opened);
            await opened.Storage.DisposeAsync();
        }
        else if (result is TakenOver taken)
        {
            await TryOpenAsync(taken.Member);
        }
    }

    private ReplicaFounder NewFounder(MemoryReplicaStore used, Func<bool> isAlive)
    {
        var homes = new ReplicaHomes(new DelayedRingRecords(world.Records, world.Calls, isAlive));
        var register = StandIn.Create<IHomeRegisterGrain>((method, given) => method.Name switch
        {
            nameof(IHomeRegisterGrain.GetHomeAsync) => homes.GetHomeAsync((string)given[0]!),
            nameof(IHomeRegisterGrain.IsRetiredAsync) => homes.IsRetiredAsync((Guid)given[0]!),
            nameof(IHomeRegisterGrain.ClaimAsync) =>
                homes.ClaimAsync((string)given[0]!, (Guid)given[1]!, (bool)given[2]!, (ImmutableArray<string>)given[4]!),
            _ => throw new NotSupportedException(method.Name),
        });
        var ring = StandIn.Create<IRingGrain>((_, _) => Task.FromResult<RingSnapshot?>(Ring));
        var grains = StandIn.Create<IGrainFactory>((method, _) => method.ReturnType == typeof(IRingGrain) ? ring : register);
        var links = world.LinksOf(datacenter, (_, key) => StandIn.Create<IReplicaPeerGrain>((_, given) =>
            world.Calls.SendAsync(() => IntroduceAsync(LateFounderWorld.Parse(key), given), isAlive)));
        var claims = new HomeClaims(new(used), links, grains, TestGate.Open, time, NullLogger<HomeClaims>.Instance);
        return new(
            used, new(used), claims, NewIntroductions(used, links), links, grains, new(new(null)), time,
            NullLogger<ReplicaFounder>.Instance);
    }

    private async Task<IntroductionReply> IntroduceAsync(ReplicaAddress to, object?[] given)
    {
        var peer = world.FindReceiver(to) ?? throw new TimeoutException($"{to.Datacenter} is down");
        var introductions = NewIntroductions(peer.Store, world.LinksOf(to.Datacenter, null));
        return await introductions.AnswerAsync(to, (DatacenterId)given[0]!, (Guid)given[1]!, (ImmutableArray<DatacenterId>)given[2]!);
    }

    private Introductions NewIntroductions(MemoryReplicaStore used, FakeLinks links) => new(
        new(used), links, TestGate.Open, new(time, NullLogger<FirstStartNotice>.Instance), time, NullLogger<Introductions>.Instance);
}

/// <summary>Implements an interface with one function.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it")]
internal class StandIn : DispatchProxy
{
    private Func<MethodInfo, object?[], object> answer = null!;

    public static T Create<T>(Func<MethodInfo, object?[], object> answer)
        where T : class
    {
        var standIn = Create<T, StandIn>();
        ((StandIn)(object)standIn).answer = answer;
        return standIn;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => answer(targetMethod!, args ?? []);
}
