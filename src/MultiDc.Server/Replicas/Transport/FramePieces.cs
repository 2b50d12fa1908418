using System.Buffers.Binary;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Divides the messages of a large frame among several frames, and joins them at the receiving replica. If a piece is missing or out of
/// order, the whole frame is lost, and Raft sends it again. Pieces need <see cref="ReleaseGate.BulkLanes"/>.
/// <code>
/// version (2), the frame's ID (8), its length (4), the offset of this piece (4), the bytes; numbers are little-endian
/// </code>
/// </summary>
internal sealed class FramePieces
{
    private const byte Version = 2;
    private const int HeadBytes = 17;
    private const int MaxFrameBytes = 100 * 1024 * 1024;

    private readonly Lock gate = new();
    private byte[]? frame;
    private long frameId;
    private int filled;

    public static bool IsPiece(ReadOnlySpan<byte> messages) => messages is [Version, ..];

    public static byte[] Cut(ReadOnlySpan<byte> messages, long id, int offset, int count)
    {
        var piece = new byte[HeadBytes + count];
        piece[0] = Version;
        BinaryPrimitives.WriteInt64LittleEndian(piece.AsSpan(1), id);
        BinaryPrimitives.WriteInt32LittleEndian(piece.AsSpan(9), messages.Length);
        BinaryPrimitives.WriteInt32LittleEndian(piece.AsSpan(13), offset);
        messages.Slice(offset, count).CopyTo(piece.AsSpan(HeadBytes));
        return piece;
    }

    /// <summary>Adds a piece. Returns true, with the frame's messages, if it was the last one. Any thread may call this.</summary>
    /// <exception cref="CodecException">The bytes are not a piece.</exception>
    public bool TryJoin(ReadOnlySpan<byte> piece, out ReadOnlyMemory<byte> messages)
    {
        if (piece.Length <= HeadBytes)
        {
            throw new CodecException("a piece of a frame is cut short");
        }

        var id = BinaryPrimitives.ReadInt64LittleEndian(piece[1..]);
        var length = BinaryPrimitives.ReadInt32LittleEndian(piece[9..]);
        var offset = BinaryPrimitives.ReadInt32LittleEndian(piece[13..]);
        var bytes = piece[HeadBytes..];
        if (length > MaxFrameBytes || offset < 0 || (long)offset + bytes.Length > length)
        {
            throw new CodecException($"a piece of {bytes.Length} bytes at {offset} does not fit a frame of {length} bytes");
        }

        lock (gate)
        {
            messages = default;
            if (offset == 0)
            {
                frame = new byte[length];
                frameId = id;
                filled = 0;
            }

            if (frame?.Length != length || id != frameId || offset != filled)
            {
                return false;
            }

            bytes.CopyTo(frame.AsSpan(offset));
            filled += bytes.Length;
            if (filled < length)
            {
                return false;
            }

            messages = frame;
            frame = null;
            return true;
        }
    }
}
