using System.Text;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// The body of a <see cref="FrameKind.Forward"/> frame: one byte each for the call's kind and the length of the receiver's lease id, then
/// that id, and then the serialized call. The forwarding silo does not deserialize the call, so it needs none of its types.
/// </summary>
internal readonly record struct ForwardedCall(FrameKind Kind, string Receiver, byte[] Body)
{
    /// <exception cref="InvalidDataException">The bytes are not a forwarded call.</exception>
    public static ForwardedCall Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes is not [var kind, var length, .. var rest] || rest.Length < length
            || (FrameKind)kind is not (FrameKind.Call or FrameKind.CallByHint or FrameKind.CallByClaim))
        {
            throw new InvalidDataException("the other silo has sent a malformed call to forward");
        }

        return new((FrameKind)kind, Encoding.UTF8.GetString(rest[..length]), [.. rest[length..]]);
    }

    public byte[] ToBytes()
    {
        var id = Encoding.UTF8.GetBytes(Receiver);
        return [(byte)Kind, checked((byte)id.Length), .. id, .. Body];
    }
}
