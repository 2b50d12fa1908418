using System.Buffers.Binary;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Divides the messages of a large frame among several frames, and joins them at the receiving replica. Orleans delivers the
/// messages of one connection in any order. If a piece is missing, the whole frame is lost, and Raft sends it again.
/// <code>
/// version (2), the frame's ID (8), its length (4), the offset of this piece (4), the bytes; numbers are little-endian
/// </code>
/// </summary>
internal sealed class FramePieces
{
    private const byte Version = 2;
    private const int HeadBytes = 17;
    private const int MaxFrameBytes = 100 * 1024 * 1024;

    // A sender has about eight pieces on their way.
    private const int MaxUnfinishedFrames = 12;
    private const int MaxIdleChecks = 15;

    private readonly Lock gate = new();
    private readonly List<UnfinishedFrame> unfinished = [];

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

    /// <summary>Adds a piece. Returns true, with the frame's messages, if no other was missing. Any thread may call this.</summary>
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
            var frame = FindOrBegin(id, length);
            messages = default;
            if (!frame.TryComplete(offset, bytes))
            {
                return false;
            }

            unfinished.Remove(frame);
            messages = frame.Bytes;
            return true;
        }
    }

    /// <summary>Call this every few seconds. It frees the frames whose sender has given up.</summary>
    public void ForgetIdle()
    {
        lock (gate)
        {
            unfinished.RemoveAll(static frame => ++frame.IdleChecks > MaxIdleChecks);
        }
    }

    private UnfinishedFrame FindOrBegin(long id, int length)
    {
        if (unfinished.Find(frame => frame.Id == id && frame.Bytes.Length == length) is { } known)
        {
            return known;
        }

        while (unfinished.Count == MaxUnfinishedFrames || unfinished.Sum(static frame => (long)frame.Bytes.Length) + length > MaxFrameBytes)
        {
            unfinished.RemoveAt(0);
        }

        unfinished.Add(new(id, length));
        return unfinished[^1];
    }

    private sealed class UnfinishedFrame(long id, int length)
    {
        private readonly List<(int Start, int End)> received = [];
        private int filled;

        public long Id => id;

        public byte[] Bytes { get; } = new byte[length];

        public int IdleChecks { get; set; }

        public bool TryComplete(int offset, ReadOnlySpan<byte> piece)
        {
            IdleChecks = 0;
            var end = offset + piece.Length;
            if (received.Exists(range => range.Start < end && offset < range.End))
            {
                return false;
            }

            piece.CopyTo(Bytes.AsSpan(offset));
            filled += piece.Length;
            if (received is [.., var last] && last.End == offset)
            {
                received[^1] = (last.Start, end);
            }
            else
            {
                received.Add((offset, end));
            }

            return filled == length;
        }
    }
}
