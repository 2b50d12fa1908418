using System.Buffers;

namespace MultiDc.Routing.Compact;

/// <summary>Reads the records of one direction, and writes the bytes that they stand for. Pure.</summary>
internal sealed class CompactDecoder(IBufferWriter<byte> output)
{
    /// <summary>A call stops after this many bytes, because records stand for many more bytes than they have.</summary>
    public const int PauseAfterBytes = 64 * 1024;

    private readonly History history = new();
    private readonly CopyCredit credit = new();
    private byte[] credential = [];
    private int lastDistance;
    private int missingPrivateBytes;

    /// <summary>Advances the reader over what it has decoded.</summary>
    /// <returns>True if it has paused. False if it needs more input.</returns>
    /// <exception cref="InvalidDataException">The bytes are not records.</exception>
    public bool Decode(ref SequenceReader<byte> input)
    {
        for (var written = 0; written < PauseAfterBytes;)
        {
            var attempt = input;
            if (input.End || (missingPrivateBytes > 0 ? PassPrivate(ref attempt) : ReadRecord(ref attempt)) is not { } count)
            {
                return false;
            }

            input = attempt;
            written += count;
        }

        return true;
    }

    private static bool TryReadNumber(ref SequenceReader<byte> input, out int number)
    {
        number = 0;
        for (var i = 0; i < RecordLimits.MaxNumberBytes; i++)
        {
            if (!input.TryRead(out var next))
            {
                return false;
            }

            number |= (next & 0x7F) << (7 * i);
            if (next < 0x80)
            {
                return true;
            }
        }

        throw Invalid("a number that is too long");
    }

    private static int MaxLengthOf(RecordKind kind) => kind switch
    {
        RecordKind.Literal or RecordKind.Copy or RecordKind.NextCopy => RecordLimits.MaxPublicBytes,
        RecordKind.Private => RecordLimits.MaxPrivateBytes,
        RecordKind.Credential or RecordKind.SameCredential => RecordLimits.MaxCredentialBytes,
        _ => 0,
    };

    private static InvalidDataException Invalid(string what) => new($"a compact connection has received {what}");

    // Private bytes are passed on as they arrive, so that the gateway's limits see a large message grow.
    private int PassPrivate(ref SequenceReader<byte> input)
    {
        var piece = input.UnreadSpan[..Math.Min(missingPrivateBytes, input.UnreadSpan.Length)];
        output.Write(piece);
        input.Advance(piece.Length);
        missingPrivateBytes -= piece.Length;
        return piece.Length;
    }

    // Returns the number of bytes written. Null if the record has not arrived completely, and then nothing has changed.
    private int? ReadRecord(ref SequenceReader<byte> input)
    {
        if (!TryReadNumber(ref input, out var head))
        {
            return null;
        }

        var kind = (RecordKind)(head & ((1 << RecordLimits.KindBits) - 1));
        var length = head >> RecordLimits.KindBits;
        if (length == 0 || length > MaxLengthOf(kind))
        {
            throw Invalid($"a record of kind {(int)kind} with {length} bytes");
        }

        switch (kind)
        {
            case RecordKind.Private:
                missingPrivateBytes = length;
                return 0;
            case RecordKind.Literal when input.TryReadExact(length, out var literal):
                credit.CountLiteral(length);
                literal.CopyTo(history.Extend(length));
                output.Write(history.Bytes[^length..]);
                return length;
            case RecordKind.Copy when TryReadNumber(ref input, out var distance):
                return Copy(distance, length);
            case RecordKind.NextCopy:
                return Copy(lastDistance, length);
            case RecordKind.Credential when input.TryReadExact(length, out var shown):
                credential = shown.ToArray();
                output.Write(credential);
                return length;
            case RecordKind.SameCredential:
                output.Write(length == credential.Length ? credential : throw Invalid("a reference to a credential that was not sent"));
                return length;
            default:
                return null;
        }
    }

    private int Copy(int distance, int length)
    {
        if (distance < length || distance > Math.Min(history.Bytes.Length, RecordLimits.MaxDistance) || length > credit.MaxCopy)
        {
            throw Invalid($"a copy of {length} bytes from the distance {distance}");
        }

        credit.CountCopy(length);
        lastDistance = distance;
        var added = history.Extend(length);
        history.Bytes.Slice(history.Bytes.Length - length - distance, length).CopyTo(added);
        output.Write(added);
        return length;
    }
}
