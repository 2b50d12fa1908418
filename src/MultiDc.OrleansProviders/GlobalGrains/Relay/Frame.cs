using System.Buffers.Binary;
using System.Text;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>The numbers are a format on the wire.</summary>
internal enum FrameKind : byte
{
    Heartbeat = 0,

    /// <summary>A call for any silo of the receiver's cluster.</summary>
    Call = 1,

    /// <summary>A call that must not activate its grain.</summary>
    CallByHint = 2,

    /// <summary>The same, but the sender has read a claim of the receiver.</summary>
    CallByClaim = 3,

    Cancel = 4,

    Response = 5,

    /// <summary>The call has not begun. The body says why.</summary>
    Refusal = 6,

    /// <summary>A <see cref="ForwardedCall"/>. It is sent only to silos that report their links, because older ones reject it.</summary>
    Forward = 7,

    /// <summary>A forwarded call was sent on, but has no answer, so it may have run. The body says why.</summary>
    Lost = 8,
}

/// <summary>A message of the relay: kind, number of the call, its time left, and length of the body, all little-endian.</summary>
internal readonly record struct Frame(FrameKind Kind, long Number, int TimeoutMilliseconds, byte[] Body)
{
    /// <summary>The listener's first byte, after it has accepted the certificate.</summary>
    public const byte Version = 1;

    public const int HeaderBytes = 17;

    /// <summary>Orleans' own default.</summary>
    public const int MaxBodyBytes = 100 << 20;

    /// <summary>The body of a refusal that asks the caller to send less.</summary>
    public const string Overloaded = "the link is overloaded";

    /// <summary>An answer whose body is a reason. It has no number yet.</summary>
    public static Frame OfReason(FrameKind kind, string reason) => new(kind, 0, 0, Encoding.UTF8.GetBytes(reason));

    /// <summary>Returns a frame without its body, and the length of that body.</summary>
    /// <exception cref="InvalidDataException">It is no header.</exception>
    public static Frame ReadHeader(ReadOnlySpan<byte> header, out int length)
    {
        var timeout = BinaryPrimitives.ReadInt32LittleEndian(header[9..]);
        length = BinaryPrimitives.ReadInt32LittleEndian(header[13..]);
        return header[0] <= (byte)FrameKind.Lost && timeout >= 0 && length is >= 0 and <= MaxBodyBytes
            ? new((FrameKind)header[0], BinaryPrimitives.ReadInt64LittleEndian(header[1..]), timeout, [])
            : throw new InvalidDataException("the other silo has sent a malformed frame");
    }

    /// <exception cref="InvalidOperationException">It is too large.</exception>
    public static byte[] Checked(byte[] body) => body.Length <= MaxBodyBytes ? body : throw new InvalidOperationException(
        $"A request or response has {body.Length} bytes. At most {MaxBodyBytes} can go to another cluster.");

    public void WriteHeader(Span<byte> header)
    {
        header[0] = (byte)Kind;
        BinaryPrimitives.WriteInt64LittleEndian(header[1..], Number);
        BinaryPrimitives.WriteInt32LittleEndian(header[9..], TimeoutMilliseconds);
        BinaryPrimitives.WriteInt32LittleEndian(header[13..], Body.Length);
    }
}
