using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.Grains;

/// <summary>Replaces a nullable <see cref="ReadOnlyMemory{T}"/> as a serialized member, and has the same wire format.</summary>
/// <remarks>
/// When an array occurs twice in a message, Orleans' <see cref="ReadOnlyMemoryCodec{T}"/> writes a reference the second time, and all
/// empty buffers count as one array. <see cref="NullableCodec{T}"/> throws on every reference except null, so the message is lost.
/// </remarks>
[Immutable]
internal readonly record struct OptionalBytes(ReadOnlyMemory<byte>? Bytes);

/// <summary>Never writes a reference, but reads one, because stored grain states can contain them.</summary>
[RegisterSerializer]
internal sealed class OptionalBytesCodec : IFieldCodec<OptionalBytes>
{
    private readonly ReadOnlyMemoryCodec<byte> memoryCodec = new(new ByteCodec());

    public void WriteField<TBufferWriter>(
        ref Writer<TBufferWriter> writer, uint fieldIdDelta, [AllowNull] Type expectedType, OptionalBytes value)
        where TBufferWriter : IBufferWriter<byte>
    {
        if (value.Bytes is not { } bytes)
        {
            ReferenceCodec.WriteNullReference(ref writer, fieldIdDelta);
            return;
        }

        // ToArray would return the shared array for an empty buffer.
        var unshared = new byte[bytes.Length];
        bytes.CopyTo(unshared);
        memoryCodec.WriteField(ref writer, fieldIdDelta, typeof(ReadOnlyMemory<byte>), unshared);
    }

    public OptionalBytes ReadValue<TInput>(ref Reader<TInput> reader, Field field)
    {
        if (field.WireType != WireType.Reference)
        {
            return new(memoryCodec.ReadValue(ref reader, field));
        }

        return ReferenceCodec.ReadReference<byte[], TInput>(ref reader, field) is { } shared ? new OptionalBytes(shared) : default;
    }
}

/// <summary>The buffers of a message never change.</summary>
[RegisterCopier]
internal sealed class OptionalBytesCopier : ShallowCopier<OptionalBytes>;
