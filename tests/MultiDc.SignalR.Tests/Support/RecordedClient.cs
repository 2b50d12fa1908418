using System.Collections.Concurrent;
using System.Reflection;
using System.Text;
using MultiDc.Client;

namespace MultiDc.SignalR.Tests.Support;

/// <summary>Records each request that a silo sends to the store, with its keys.</summary>
public class RecordedClient : DispatchProxy
{
    private IMultiDcClient inner = null!;
    private ConcurrentQueue<string> requests = null!;

    public static IMultiDcClient Around(IMultiDcClient client, ConcurrentQueue<string> requests)
    {
        var proxy = Create<IMultiDcClient, RecordedClient>();
        (((RecordedClient)proxy).inner, ((RecordedClient)proxy).requests) = (client, requests);
        return proxy;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
    {
        if (targetMethod!.Name.EndsWith("Async", StringComparison.Ordinal))
        {
            requests.Enqueue($"{targetMethod.Name} {string.Join(' ', args!.SelectMany(KeysOf))}");
        }

        var result = targetMethod.Invoke(inner, BindingFlags.DoNotWrapExceptions, null, args, null);
        return result is IMultiDcClient derived ? Around(derived, requests) : result;
    }

    private static IEnumerable<string> KeysOf(object? argument) => argument switch
    {
        ReadOnlyMemory<byte> key => [Encoding.UTF8.GetString(key.Span)],
        System.Collections.IEnumerable items and not string => items.Cast<object>().SelectMany(KeysOf),
        not (null or Enum) when argument.GetType().Assembly == typeof(IMultiDcClient).Assembly && !argument.GetType().IsValueType =>
            argument.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance).SelectMany(one => KeysOf(one.GetValue(argument))),
        _ => [],
    };
}
