using System.Buffers;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Proves that a value in the request context has not passed through a process that lacks the filters of this relay. Such a silo sends a
/// client's context on under its own name. Only processes with these filters register the type. Any other reads a seal as a plain
/// <see cref="object"/>, which is written in the same way, so it still accepts the message, but cannot pass the seal on.
/// </summary>
/// <remarks>This is a format on the wire. An attribute would register it in every process that loads this assembly.</remarks>
[Immutable]
internal sealed class RelaySeal
{
    public static void Register(TypeManifestOptions types)
    {
        types.WellKnownTypeAliases["MultiDc.RelaySeal"] = typeof(RelaySeal);
        types.FieldCodecs.Add(typeof(Codec));
    }

    private sealed class Codec : IFieldCodec<RelaySeal>
    {
        public void WriteField<TBufferWriter>(ref Writer<TBufferWriter> writer, uint fieldIdDelta, Type? expectedType, RelaySeal? value)
            where TBufferWriter : IBufferWriter<byte>
        {
            ReferenceCodec.MarkValueField(writer.Session);
            writer.WriteFieldHeader(fieldIdDelta, expectedType, typeof(RelaySeal), WireType.LengthPrefixed);
            writer.WriteVarUInt32(0);
        }

        public RelaySeal ReadValue<TInput>(ref Reader<TInput> reader, Field field)
        {
            reader.SkipField(field);
            return new();
        }
    }
}
