using System.Reflection;

namespace MultiDc.AspNetCore.Tests.Support;

/// <summary>A client that shows the arguments of each call to a test, which may replace the result.</summary>
public class WrappedClient : DispatchProxy
{
    private IMultiDcClient? inner;
    private Func<object?[], object?, object?>? onCall;

    public static IMultiDcClient Around(IMultiDcClient client, Func<object?[], object?, object?> onCall)
    {
        var proxy = Create<IMultiDcClient, WrappedClient>();
        var self = (WrappedClient)(object)proxy;
        (self.inner, self.onCall) = (client, onCall);
        return proxy;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => onCall!(args ?? [], targetMethod!.Invoke(inner, args));
}
