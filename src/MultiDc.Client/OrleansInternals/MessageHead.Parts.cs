using System.Buffers;
using System.Buffers.Binary;
using MultiDc.Routing.Compact;

namespace MultiDc.Client.OrleansInternals;

internal static partial class MessageHead
{
    // Those of the head and of the body.
    private const int LengthsBytes = 2 * sizeof(int);

    /// <summary>Takes the first message, with its lengths, off what Orleans has written. False if it is not complete.</summary>
    public static bool TryTakeMessage(ref ReadOnlySequence<byte> written, out ReadOnlySequence<byte> message)
    {
        message = default;
        var reader = new SequenceReader<byte>(written);
        if (!reader.TryReadLittleEndian(out int headBytes) || !reader.TryReadLittleEndian(out int bodyBytes)
            || reader.Remaining < (long)headBytes + bodyBytes)
        {
            return false;
        }

        message = written.Slice(0, LengthsBytes + (long)headBytes + bodyBytes);
        written = written.Slice(message.End);
        return true;
    }

    /// <summary>
    /// Divides a message that begins with its lengths. Its addresses and the name of its body's type are public, because the keys of
    /// MultiDc's grains name only replicas and datacenters. The request context is private, because it has the ticket.
    /// </summary>
    public static void Divide(ReadOnlySpan<byte> message, MessageParts parts, BodyRule? bodies)
    {
        parts.Clear();
        var headBytes = Math.Min(BinaryPrimitives.ReadInt32LittleEndian(message), message.Length - LengthsBytes);
        var bodyAt = LengthsBytes + headBytes;
        parts.Add(PartKind.Public, LengthsBytes + LengthOfAddresses(message[LengthsBytes..bodyAt]));
        var root = new FieldReader(message, bodyAt);
        if (root.MoveNext())
        {
            parts.Add(PartKind.Private, bodyAt);
            parts.Add(PartKind.Public, root.ValueAt);
            bodies?.Invoke(message, bodyAt, parts);
        }
    }

    // Up to the end of the interface. Zero if the head has another form.
    private static int LengthOfAddresses(ReadOnlySpan<byte> head)
    {
        var rest = head.Length > SenderAt ? head[SenderAt..] : default;
        if (!TryTake(ref rest, out _) || !TryTake(ref rest, out _) || !TryTake(ref rest, out _) || !TryTake(ref rest, out _)
            || !TryTake(ref rest, out _, hashBytes: 0) || !TryTake(ref rest, out _, hashBytes: 0))
        {
            return 0;
        }

        var flags = BinaryPrimitives.ReadUInt32LittleEndian(head);
        rest = (flags & HasTimeToLive) != 0 ? rest[Math.Min(sizeof(int), rest.Length)..] : rest;
        return (flags & HasInterface) == 0 || TryTake(ref rest, out _) ? head.Length - rest.Length : 0;
    }
}
