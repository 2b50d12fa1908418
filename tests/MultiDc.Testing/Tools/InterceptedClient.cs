using System.Reflection;
using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.Testing.Tools;

/// <summary>Wraps a client. The test gets each batch, and decides whether and when it is sent.</summary>
public class InterceptedClient : DispatchProxy
{
    private IMultiDcClient? inner;

    public IMultiDcClient Proxy => (IMultiDcClient)this;

    public Func<BatchOperation, Func<Task<WriteResult>>, Task<WriteResult>> OnBatch { get; set; } = static (_, send) => send();

    /// <summary>Answers another call instead of the client, by the name of its method. Null passes it on.</summary>
    public Func<string, object?> OnCall { get; set; } = static _ => null;

    public static InterceptedClient Around(IMultiDcClient client)
    {
        var self = (InterceptedClient)Create<IMultiDcClient, InterceptedClient>();
        self.inner = client;
        return self;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => args is [string keyspace, BatchOperation batch, ..]
        ? OnBatch(batch, () => inner!.WriteAsync(keyspace, batch))
        : OnCall(targetMethod!.Name) ?? InterceptIfClient(targetMethod.Invoke(inner, args));

    private object? InterceptIfClient(object? result)
    {
        if (result is not IMultiDcClient derived)
        {
            return result;
        }

        var other = Around(derived);
        (other.OnBatch, other.OnCall) = ((batch, send) => OnBatch(batch, send), name => OnCall(name));
        return other;
    }
}
