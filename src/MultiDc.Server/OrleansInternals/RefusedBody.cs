using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.Server.OrleansInternals;

/// <summary>
/// Takes the place of the body of a refused request. Reading it throws. Orleans then logs the exception, sends it to the caller, and keeps
/// the connection for the caller's other requests. It never leaves the process.
/// </summary>
[Alias("MultiDc.RefusedBody")]
internal sealed record RefusedBody(string Problem);

[RegisterSerializer]
internal sealed class RefusedBodyCodec : IFieldCodec<RefusedBody>
{
    public void WriteField<TBufferWriter>(
        ref Writer<TBufferWriter> writer, uint fieldIdDelta, [AllowNull] Type expectedType, [AllowNull] RefusedBody value)
        where TBufferWriter : IBufferWriter<byte>
    {
        writer.WriteStartObject(fieldIdDelta, expectedType, typeof(RefusedBody));
        StringCodec.WriteField(ref writer, 0, value!.Problem);
        writer.WriteEndObject();
    }

    public RefusedBody ReadValue<TInput>(ref Reader<TInput> reader, Field field) =>
        throw new ArgumentException(StringCodec.ReadValue(ref reader, reader.ReadFieldHeader()));
}
