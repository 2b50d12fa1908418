using System.Reflection;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Access;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;
using Orleans.Runtime;
using Orleans.Serialization.Invocation;

namespace MultiDc.Server.Tests.Trust;

/// <summary>Which requests a system shard takes while silos of release 0.1.0, which show no credential, may be there, and when none is.</summary>
public sealed class SystemShardGateTests
{
    private static readonly DatacenterId A = new("a");
    private static readonly DatacenterId B = new("b");
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);
    private static readonly ReadRequest Read = new(RingShard.Key, Patience);
    private static readonly WriteRequest Rubbish = WriteOf(new PutOperation(RingShard.Key, "rubbish"u8.ToArray()));

    private readonly SystemShardGate gate;
    private RingSnapshot? ring;

    public SystemShardGateTests() => gate = new(TestGate.Open, new FakeLinks(A, [A, B]), () => Task.FromResult(ring));

    [Fact]
    public async Task What_an_earlier_silo_asks_is_served_until_every_silo_is_upgraded()
    {
        Assert.True(await TakesAsync("ReadAsync", Read));
        ring = RingSnapshot.Empty.WithMembersOf(A, [Member("s1", A, 1)]);
        Assert.True(await TakesAsync("ReadAsync", Read));
        ring = ring.WithMembersOf(B, [Member("s1", B, 1), Member("s2", B, 0)]);
        Assert.True(await TakesAsync("ReadAsync", Read));
        Assert.True(await TakesAsync("WriteAsync", WriteOf(new CompareAndSetOperation(
            RingShard.Key, RingSnapshotJson.Serialize(ring), RingSnapshotJson.Serialize(ring.WithKeyspace(new("more", 1, [A])))))));

        // But no more than that.
        Assert.False(await TakesAsync("WriteAsync", Rubbish));
        Assert.False(await TakesAsync("ScanAsync", new ScanRequest(default, null, 1, Patience)));

        ring = ring.WithMembersOf(B, [Member("s1", B, 1), Member("s2", B, 1)]);
        Assert.False(await TakesAsync("ReadAsync", Read));
        Assert.True(await TakesAsync("GetStatusAsync", null));
    }

    [Fact]
    public async Task A_datacenter_that_goes_back_to_the_earlier_release_is_served_again()
    {
        ring = RingSnapshot.Empty.WithMembersOf(A, [Member("s1", A, 1)]).WithMembersOf(B, [Member("s1", B, 1)]);
        gate.Hear(new(B), 1);
        Assert.False(await TakesAsync("ReadAsync", Read));
        gate.Hear(new(B), 0);
        Assert.True(await TakesAsync("ReadAsync", Read));
        gate.Hear(new(B), 1);
        Assert.False(await TakesAsync("ReadAsync", Read));
    }

    [Fact]
    public async Task A_datacenter_that_was_added_and_has_no_silo_yet_does_not_open_the_gate()
    {
        ring = RingSnapshot.Empty.WithMembersOf(A, [Member("s1", A, 1)]);
        Assert.True(await TakesAsync("ReadAsync", Read));
        Assert.False(await TakesAsync("ReadAsync", Read, by: new SystemShardGate(
            TestGate.Open, new FakeLinks(A, [A, B]) { FoundingDatacenters = [A] }, () => Task.FromResult<RingSnapshot?>(ring))), "violation: strangers read the ring");
    }

    [Fact]
    public async Task A_datacenter_that_is_removed_later_does_not_open_the_gate_again()
    {
        var removed = RingSnapshot.Empty.WithMembersOf(A, [Member("s1", A, 1)]);
        ring = removed.WithMembersOf(B, [Member("s1", B, 1)]);
        Assert.False(await TakesAsync("ReadAsync", Read));
        ring = removed;
        Assert.False(await TakesAsync("ReadAsync", Read), "violation: strangers read the ring");
    }

    [Fact]
    public async Task Earlier_silos_of_a_datacenter_that_is_not_connected_any_more_do_not_open_the_gate()
    {
        ring = RingSnapshot.Empty.WithMembersOf(A, [Member("s1", A, 1)]).WithMembersOf(B, [Member("s1", B, 1)])
            .WithMembersOf(new("gone"), [Member("s1", new("gone"), 0)]);
        Assert.False(await TakesAsync("ReadAsync", Read), "violation: strangers read the ring");
    }

    [Fact]
    public async Task Where_rights_are_enforced_earlier_silos_are_refused_too()
    {
        var strict = new SystemShardGate(TestGate.Open, new FakeLinks(A, [A, B]), () => Task.FromResult(ring)) { IsStrict = true };
        Assert.True(await TakesAsync("ReadAsync", Read));
        Assert.False(await TakesAsync("ReadAsync", Read, by: strict), "violation: strangers read the ring");
        Assert.True(await TakesAsync("ReadAsync", Read, TestGate.Open.Own, strict));
    }

    [Fact]
    public async Task The_credential_opens_everything_and_another_nothing()
    {
        Assert.True(await TakesAsync("WriteAsync", Rubbish, TestGate.Open.Own));
        Assert.False(await TakesAsync("ReadAsync", Read, TestGate.Of(new('x', SiloAuthenticator.MinKeyLength)).Own));
    }

    private static RingMember Member(string silo, DatacenterId datacenter, int protocol) =>
        new(silo, datacenter, 1) { Protocol = protocol };

    private static WriteRequest WriteOf(WriteOperation operation) => new(new(1), new(1), operation, Patience);

    private async Task<bool> TakesAsync(string method, object? argument, SiloCredential credential = default, SystemShardGate? by = null)
    {
        // Ends with this method, as it does with a call.
        RequestContext.Clear();
        if (!credential.Proof.IsEmpty)
        {
            RequestContext.Set(SignedReplica.ContextKey, credential.Proof.ToArray());
        }

        var call = DispatchProxy.Create<IIncomingGrainCallContext, Call>();
        ((Call)(object)call).Method = typeof(IReplicaGrain).GetMethod(method)!;
        ((Call)(object)call).Request = Requests.Of(method, argument);
        try
        {
            await (by ?? gate).RequireAsync(call);
            return true;
        }
        catch (UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>The calls that Orleans has generated.</summary>
    private static class Requests
    {
        public static IInvokable Of(string method, object? argument)
        {
            var request = typeof(IReplicaGrain).Assembly.GetTypes()
                .Where(static type => type.IsAssignableTo(typeof(IInvokable)) && !type.IsAbstract)
                .Select(static type => (IInvokable)Activator.CreateInstance(type)!)
                .First(request => request.GetInterfaceType() == typeof(IReplicaGrain) && request.GetMethodName() == method);
            if (argument is not null)
            {
                request.SetArgument(0, argument);
            }

            return request;
        }
    }

    /// <summary>A call, as far as the gate looks at it.</summary>
    public class Call : DispatchProxy
    {
        public MethodInfo Method { get; set; } = null!;

        public IInvokable Request { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Name switch
        {
            "get_InterfaceMethod" => Method,
            "get_Request" => Request,
            _ => throw new NotSupportedException(targetMethod.Name),
        };
    }
}
