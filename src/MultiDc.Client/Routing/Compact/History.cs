namespace MultiDc.Routing.Compact;

/// <summary>The latest public bytes in one direction of a connection.</summary>
internal sealed class History
{
    // The surplus makes it rare that the bytes must be moved.
    private readonly byte[] buffer = new byte[RecordLimits.MaxDistance * 3 / 2];
    private int count;

    /// <summary>The number of bytes ever added. It wraps around, so use only differences.</summary>
    public int Position { get; private set; }

    /// <summary>At least the last <see cref="RecordLimits.MaxDistance"/> bytes before the latest addition, and that addition.</summary>
    public ReadOnlySpan<byte> Bytes => buffer.AsSpan(0, count);

    /// <summary>Adds at most <see cref="RecordLimits.MaxPublicBytes"/>, which the caller must fill in.</summary>
    public Span<byte> Extend(int length)
    {
        if (count + length > buffer.Length)
        {
            Bytes[^RecordLimits.MaxDistance..].CopyTo(buffer);
            count = RecordLimits.MaxDistance;
        }

        count += length;
        Position += length;
        return buffer.AsSpan(count - length, length);
    }
}
