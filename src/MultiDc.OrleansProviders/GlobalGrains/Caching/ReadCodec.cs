using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>Serializes the keys and results of cached reads. Each caller gets a copy of its own, which it may change.</summary>
internal sealed class ReadCodec(Serializer serializer) : IReadCodec
{
    /// <summary>The entries for the baggage of distributed tracing, by W3C's name and by .NET's former one.</summary>
    public static readonly string[] BaggageKeys = ["baggage", "Correlation-Context"];

    public byte[] KeyOf(RelayedCall call) => serializer.SerializeToArray(
        new RelayedCall { Request = call.Request, Version = call.Version, Context = ContextOf(call, hasBaggage: false) });

    // It includes whatever a filter could use.
    public byte[] KeyOfCaller(RelayedCall call) => serializer.SerializeToArray(new RelayedCall
    {
        Interface = call.Interface,
        Request = call.Request,
        Version = call.Version,
        Context = ContextOf(call, hasBaggage: true),
        Caller = call.Caller,
    });

    public byte[] Write(Response response) => serializer.SerializeToArray(response);

    public Response Read(byte[] result) => serializer.Deserialize<Response>(result)!;

    /// <summary>The entries on which a result may depend, such as the user's identity.</summary>
    public static KeyValuePair<string, object>[] ContextOf(RelayedCall call, bool hasBaggage) => call.Context is []
        ? []
        : [.. call.Context.Where(one => IsInKey(one.Key, hasBaggage)).OrderBy(static one => one.Key, StringComparer.Ordinal)];

    // The first two are those of distributed tracing, and the last is Orleans' call chain reentrancy. They differ for each call.
    private static bool IsInKey(string key, bool hasBaggage) =>
        key is not ("traceparent" or "tracestate" or "#CCR") && (hasBaggage || !BaggageKeys.Contains(key));
}
