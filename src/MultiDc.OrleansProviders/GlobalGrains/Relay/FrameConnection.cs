using System.Threading.Channels;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>Sends and receives frames on one stream, and notices when the other end falls silent.</summary>
/// <param name="stream">The connection.</param>
/// <param name="admit">
/// Gets each frame's kind and length before its body is allocated. If it returns false, the frame is received without its body.
/// </param>
internal sealed class FrameConnection(Stream stream, Func<FrameKind, int, bool>? admit = null)
{
    private const long MaxQueuedBytes = 64 << 20;
    private const int BufferBytes = 16 << 10;

    // It counts beats and not time, so a pause of this process does not end the connection.
    private const int MaxSilentBeats = 10;
    private const int SuspectBeats = 3;
    private static readonly TimeSpan BeatPeriod = TimeSpan.FromSeconds(1);

    private readonly Channel<Frame> outgoing = Channel.CreateUnbounded<Frame>(new() { SingleReader = true });
    private long queuedBytes;
    private int silentBeats;

    /// <summary>True if it must take no new call, in either direction. That bounds the queue.</summary>
    public bool IsFull => Volatile.Read(ref queuedBytes) > MaxQueuedBytes;

    /// <summary>True if nothing has arrived for 2 to 3 s, although the other end sends a heartbeat every second.</summary>
    public bool IsSilent => Volatile.Read(ref silentBeats) >= SuspectBeats;

    /// <summary>False if the connection has ended, so that the frame is certainly not sent.</summary>
    public bool TrySend(Frame frame)
    {
        Interlocked.Add(ref queuedBytes, Frame.HeaderBytes + frame.Body.Length);
        return outgoing.Writer.TryWrite(frame);
    }

    /// <summary>Runs until the connection fails, and throws the cause.</summary>
    public async Task RunAsync(Action<Frame> receive, CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task[] parts = [WriteAsync(ended.Token), BeatAsync(ended.Token), ReadAsync(receive, ended.Token)];
        var first = await Task.WhenAny(parts);
        outgoing.Writer.Complete();
        await ended.CancelAsync();
        await Task.WhenAll(parts).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first;
    }

    private async Task WriteAsync(CancellationToken stop)
    {
        var (buffer, header) = (new BufferedStream(stream, BufferBytes), new byte[Frame.HeaderBytes]);
        while (await outgoing.Reader.WaitToReadAsync(stop))
        {
            while (outgoing.Reader.TryRead(out var frame))
            {
                frame.WriteHeader(header);
                await buffer.WriteAsync(header, stop);
                await buffer.WriteAsync(frame.Body, stop);
                Interlocked.Add(ref queuedBytes, -(Frame.HeaderBytes + frame.Body.Length));
            }

            await buffer.FlushAsync(stop);
        }
    }

    private async Task ReadAsync(Action<Frame> receive, CancellationToken stop)
    {
        var header = new byte[Frame.HeaderBytes];
        while (true)
        {
            await FillAsync(header, stop);
            var frame = Frame.ReadHeader(header, out var length);
            if (admit is null || admit(frame.Kind, length))
            {
                frame = frame with { Body = new byte[length] };
                await FillAsync(frame.Body, stop);
            }
            else
            {
                await DropAsync(length, stop);
            }

            receive(frame);
        }
    }

    private async ValueTask DropAsync(int length, CancellationToken stop)
    {
        var piece = new byte[Math.Min(length, BufferBytes)];
        for (var left = length; left > 0; left -= piece.Length)
        {
            await FillAsync(piece.AsMemory(0, Math.Min(left, piece.Length)), stop);
        }
    }

    private async ValueTask FillAsync(Memory<byte> rest, CancellationToken stop)
    {
        while (!rest.IsEmpty)
        {
            var count = await stream.ReadAsync(rest, stop);
            rest = count > 0 ? rest[count..] : throw new IOException("the other silo has closed the connection");
            Volatile.Write(ref silentBeats, 0);
        }
    }

    private async Task BeatAsync(CancellationToken stop)
    {
        while (Interlocked.Increment(ref silentBeats) <= MaxSilentBeats)
        {
            await Task.Delay(BeatPeriod, stop);
            TrySend(new(FrameKind.Heartbeat, 0, 0, []));
        }

        throw new IOException($"the other silo has been silent for {MaxSilentBeats * BeatPeriod.TotalSeconds} s");
    }
}
