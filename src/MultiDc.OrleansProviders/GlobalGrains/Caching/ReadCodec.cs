using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>Serializes the keys and results of cached reads. Each caller gets a copy of its own, which it may change.</summary>
internal sealed class ReadCodec(Serializer serializer) : IReadCodec
{
    public byte[] KeyOf(RelayedCall call) =>
        serializer.SerializeToArray(new RelayedCall { Request = call.Request, Version = call.Version, Context = ContextOf(call) });

    public byte[] Write(Response response) => serializer.SerializeToArray(response);

    public Response Read(byte[] result) => serializer.Deserialize<Response>(result)!;

    /// <summary>A hit skips the owner's call filters, so the key includes whatever they could use, such as the user's identity.</summary>
    public static KeyValuePair<string, object>[] ContextOf(RelayedCall call) => call.Context is []
        ? []
        : [.. call.Context.Where(static one => !DiffersForEachCall(one.Key)).OrderBy(static one => one.Key, StringComparer.Ordinal)];

    // The first two are those of distributed tracing, and the last is Orleans' call chain reentrancy.
    private static bool DiffersForEachCall(string key) => key is "traceparent" or "tracestate" or "#CCR";
}
