using System.Buffers.Binary;
using MultiDc.Client.OrleansInternals;
using MultiDc.Routing.Compact;
using MultiDc.Server.Basics;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Finds the protocol's own bytes in the messages that silos send all the time, for a <see cref="CompactConnection"/>. Pure. Never declare
/// bytes as public that can contain a key, a value or a secret, or that are computed from one.
/// </summary>
internal static class PublicBodies
{
    // Within a call: its argument, and that argument's field.
    private const int ProofDepth = 2;

    // Within a call: the parcel, its immutable array, the array in that, a frame, and the frame's field.
    private const int FrameFieldDepth = 5;

    // The fields of ReplicaFrame.
    private const int ShardField = 0;
    private const int FromField = 1;
    private const int StoreField = 2;
    private const int MessagesField = 4;
    private const int OpeningField = 5;
    private const int WatchedLengthsField = 12;
    private const int WatchedHashesField = 13;

    // How Orleans writes the number zero.
    private const byte Zero = 1;

    /// <inheritdoc cref="BodyRule"/>
    public static void Divide(ReadOnlySpan<byte> message, int bodyAt, MessageParts parts)
    {
        var reader = new FieldReader(message, bodyAt);
        if (!reader.MoveNext())
        {
            return;
        }

        if (reader.TypeName.SequenceEqual("MultiDc.HealthReport"u8) || reader.TypeName.SequenceEqual("MultiDc.SystemDescription"u8))
        {
            parts.Add(PartKind.Public, message.Length);
        }
        else if (reader.TypeName.IndexOf("[MultiDc.IRaftReceiverGrain]"u8) >= 0
            || reader.TypeName.EndsWith("[MultiDc.IReplicaPeerGrain],\"Probe\")"u8))
        {
            DivideCall(message, ref reader, parts);
        }
    }

    // Tags and numbers are public. Strings and byte arrays are private, except those that are named here.
    private static void DivideCall(ReadOnlySpan<byte> message, ref FieldReader reader, MessageParts parts)
    {
        var frameField = 0;
        while (reader.MoveNext())
        {
            frameField = reader.Depth < FrameFieldDepth ? 0 : frameField;
            frameField += reader.Depth == FrameFieldDepth ? reader.IdDelta : 0;
            if (reader.Depth == FrameFieldDepth && frameField is WatchedLengthsField or WatchedHashesField
                && message[reader.ValueAt..reader.End] is not [Zero])
            {
                // These numbers are computed from watched keys.
                parts.Add(PartKind.Public, reader.ValueAt);
                parts.Add(PartKind.Private, reader.End);
                continue;
            }

            parts.Add(PartKind.Public, reader.WireType == WireType.LengthPrefixed ? reader.ValueAt : reader.End);
            if (reader.WireType != WireType.LengthPrefixed)
            {
                continue;
            }

            if (reader.Depth == ProofDepth && reader.End - reader.ValueAt <= RecordLimits.MaxCredentialBytes)
            {
                parts.Add(PartKind.Credential, reader.End);
            }
            else if (reader.Depth == FrameFieldDepth && frameField == MessagesField)
            {
                DivideMessages(message[..reader.End], reader.ValueAt, parts);
            }
            else if (reader.Depth >= FrameFieldDepth && frameField is ShardField or FromField or StoreField or OpeningField)
            {
                parts.Add(PartKind.Public, reader.End);
            }

            parts.Add(PartKind.Private, reader.End);
        }
    }

    // A piece of a large frame has another version, and stays private.
    private static void DivideMessages(ReadOnlySpan<byte> upToEnd, int at, MessageParts parts)
    {
        if (upToEnd[at..] is not [FrameMessages.Version, ..])
        {
            return;
        }

        at++;
        while (upToEnd.Length - at >= sizeof(int))
        {
            var length = BinaryPrimitives.ReadInt32LittleEndian(upToEnd[at..]);
            at += sizeof(int);
            if (length < 0 || length > upToEnd.Length - at)
            {
                return;
            }

            parts.Add(PartKind.Public, at + MessageCodec.LengthWithoutData(upToEnd.Slice(at, length)));
            at += length;
            parts.Add(PartKind.Private, at);
        }
    }
}
