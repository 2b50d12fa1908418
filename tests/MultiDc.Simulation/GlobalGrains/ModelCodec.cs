using System.Text;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Serialization.Invocation;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>Replaces Orleans' serializer. The model's cached read has no arguments, and returns text.</summary>
internal sealed class ModelCodec : IReadCodec
{
    public byte[] KeyOf(RelayedCall call) => Encoding.UTF8.GetBytes(string.Concat(ReadCodec.ContextOf(call, hasBaggage: false)));

    // The model has no call filters, so nothing is stored under this key.
    public byte[] KeyOfCaller(RelayedCall call) => [byte.MaxValue];

    public byte[] Write(Response response) => Encoding.UTF8.GetBytes((string)response.Result!);

    public Response Read(byte[] result) => Response.FromResult(Encoding.UTF8.GetString(result));
}
