namespace MultiDc.Server.StateMachine.Zstandard;

/// <summary>A stream of bits that is read from its end, which the highest set bit of the last byte marks.</summary>
internal ref struct BackwardBits
{
    private readonly ReadOnlySpan<byte> bytes;

    public BackwardBits(ReadOnlySpan<byte> bytes)
    {
        FrameBytes.Require(bytes is [.., not 0], "a stream of bits has an end mark");
        this.bytes = bytes;
        Left = (8 * (bytes.Length - 1)) + int.Log2(bytes[^1]);
    }

    /// <summary>The number of unread bits. A read beyond the start returns zeros for the missing bits, and makes it negative.</summary>
    public int Left { get; private set; }

    public readonly int Peek(int count)
    {
        if (Left >= count)
        {
            return FrameBytes.BitsAt(bytes, Left - count, count);
        }

        return Left <= 0 ? 0 : FrameBytes.BitsAt(bytes, 0, Left) << (count - Left);
    }

    public void Skip(int count) => Left -= count;

    public int Read(int count)
    {
        var bits = Peek(count);
        Skip(count);
        return bits;
    }
}
