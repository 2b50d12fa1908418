using System.Reflection;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Access;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;
using Orleans.Runtime;
using Orleans.Serialization.Invocation;

namespace MultiDc.Server.Tests.Trust;

/// <summary>Which requests a system shard takes.</summary>
public sealed class SystemShardGateTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);
    private static readonly ReadRequest Read = new(RingShard.Key, Patience);
    private static readonly WriteRequest Rubbish = WriteOf(new PutOperation(RingShard.Key, "rubbish"u8.ToArray()));

    private readonly SystemShardGate gate = new(TestGate.Open);

    [Fact]
    public void A_new_system_accepts_no_ring_write_without_the_credential()
    {
        var first = RingSnapshotJson.Serialize(RingSnapshot.Empty.WithKeyspace(new("default", 1, [new("a")])));
        Assert.False(Takes("WriteAsync", WriteOf(new CompareAndSetOperation(RingShard.Key, null, first))));
        Assert.False(Takes("OpenSessionAsync", null));
        Assert.False(Takes("ReadAsync", Read));
        Assert.True(Takes("GetStatusAsync", null));
    }

    [Fact]
    public void The_credential_opens_everything_and_another_nothing()
    {
        Assert.True(Takes("WriteAsync", Rubbish, TestGate.Open.Own));
        Assert.False(Takes("ReadAsync", Read, TestGate.Of(new('x', SiloAuthenticator.MinKeyLength)).Own));
    }

    private static WriteRequest WriteOf(WriteOperation operation) => new(new(1), new(1), operation, Patience);

    private bool Takes(string method, object? argument, SiloCredential credential = default)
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
            gate.Require(call);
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
