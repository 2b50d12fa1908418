namespace MultiDc.CommandLine.Loading;

/// <summary>A stream that can be looked at before it is read.</summary>
/// <param name="inner">Where the bytes come from; it stays open.</param>
/// <param name="copy">Gets every byte that comes; null: none is kept.</param>
/// <param name="cancellationToken">Ends a wait for a pipe, which nothing else would.</param>
internal sealed class PeekableStream(Stream inner, Stream? copy = null, CancellationToken cancellationToken = default) : Stream
{
    private byte[] ahead = new byte[4096];
    private int start;
    private int end;
    private bool isAtEnd;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Whether <see cref="Peek"/> has seen everything there is.</summary>
    public bool HasSeenEnd => isAtEnd;

    /// <summary>What comes next. It is read later all the same.</summary>
    /// <param name="maxBytes">How much at the most.</param>
    /// <param name="isEnough">Whether to wait for no more; null: all that may be had is wanted.</param>
    public ReadOnlyMemory<byte> Peek(int maxBytes, Predicate<ReadOnlyMemory<byte>>? isEnough = null)
    {
        while (!isAtEnd && end - start < maxBytes && (end == start || isEnough?.Invoke(ahead.AsMemory(start, end - start)) != true))
        {
            if (end == ahead.Length)
            {
                Array.Resize(ref ahead, Math.Min(2 * ahead.Length, start + maxBytes));
            }

            var read = ReadInner(ahead.AsSpan(end));
            isAtEnd = read == 0;
            end += read;
        }

        return ahead.AsMemory(start, Math.Min(end - start, maxBytes));
    }

    /// <summary>Passes over what was looked at.</summary>
    public void Skip(int bytes) => start += bytes;

    public override int Read(Span<byte> buffer)
    {
        if (start == end)
        {
            return isAtEnd ? 0 : ReadInner(buffer);
        }

        var length = Math.Min(buffer.Length, end - start);
        ahead.AsSpan(start, length).CopyTo(buffer);
        start += length;
        return length;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Flush() { }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private int ReadInner(Span<byte> buffer)
    {
        int read;
        if (inner.CanSeek || !cancellationToken.CanBeCanceled)
        {
            read = inner.Read(buffer);
        }
        else
        {
            // The thread that reads stays behind if it is interrupted, so it has a buffer of its own.
            var own = new byte[buffer.Length];
            read = Task.Run(() => inner.Read(own), CancellationToken.None).WaitAsync(cancellationToken).GetAwaiter().GetResult();
            own.AsSpan(0, read).CopyTo(buffer);
        }

        copy?.Write(buffer[..read]);
        return read;
    }
}
