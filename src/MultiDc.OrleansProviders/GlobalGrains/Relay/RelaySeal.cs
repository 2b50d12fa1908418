using System.Buffers;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Proves that a value in the request context comes from the sender of the message. A silo without the relay's filters sends a client's
/// context on under its own name, so a seal that was received is written as a broken one. A process that does not know the type reads a
/// plain <see cref="object"/>, so it accepts the message, but cannot pass the seal on either.
/// </summary>
/// <remarks>This is a format on the wire: no bytes for an intact seal, and one for a broken one.</remarks>
[Immutable, Alias("MultiDc.RelaySeal")]
internal sealed class RelaySeal
{
    /// <summary>A seal of this process.</summary>
    public static readonly RelaySeal Own = new();

    private static readonly RelaySeal Received = new();
    private static readonly RelaySeal Broken = new();

    private RelaySeal()
    {
    }

    public bool IsIntact => this != Broken;

    [RegisterSerializer]
    internal sealed class Codec : IFieldCodec<RelaySeal>
    {
        public void WriteField<TBufferWriter>(ref Writer<TBufferWriter> writer, uint fieldIdDelta, Type? expectedType, RelaySeal? value)
            where TBufferWriter : IBufferWriter<byte>
        {
            ReferenceCodec.MarkValueField(writer.Session);
            writer.WriteFieldHeader(fieldIdDelta, expectedType, typeof(RelaySeal), WireType.LengthPrefixed);
            ReadOnlySpan<byte> bytes = value == Own ? [] : [0];
            writer.WriteVarUInt32((uint)bytes.Length);
            writer.Write(bytes);
        }

        public RelaySeal ReadValue<TInput>(ref Reader<TInput> reader, Field field)
        {
            field.EnsureWireType(WireType.LengthPrefixed);
            ReferenceCodec.MarkValueField(reader.Session);
            var length = reader.ReadVarUInt32();
            reader.Skip(length);
            return length == 0 ? Received : Broken;
        }
    }
}
