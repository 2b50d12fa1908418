using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace MultiDc.Routing.Bulk;

/// <summary>
/// Carries the bytes of an Orleans connection in confirmed pieces, with a <see cref="BulkWindow"/> in each direction. Neither a large
/// request nor a large reply can then fill the queue of a router. It runs between TLS and Orleans.
/// <code>
/// The client begins with "MDB" and the version (1). Then both sides send records, each with a number (4, little-endian):
///   n &gt; 0: a piece of n bytes follows;  n &lt; 0: another -n pieces have arrived
/// </code>
/// </summary>
internal sealed class PacedConnection : IDuplexPipe, IDisposable
{
    private const int HeadBytes = 4;
    private const int MaxUnconfirmedPieces = 4096;

    private static readonly PipeOptions Buffers = new(
        pauseWriterThreshold: 512 * 1024, resumeWriterThreshold: 256 * 1024, minimumSegmentSize: 16 * 1024,
        useSynchronizationContext: false);

    private readonly IDuplexPipe network;
    private readonly BulkClock clock;
    private readonly Pipe incoming = new(Buffers);
    private readonly Pipe outgoing = new(Buffers);
    private readonly CancellationTokenSource ended = new();
    private readonly Lock gate = new();
    private readonly BulkWindow window = new();
    private readonly Queue<SentPiece> unconfirmed = [];
    private TaskCompletionSource? idleSender;
    private int owedConfirmations;
    private int missingBytes;

    private PacedConnection(IDuplexPipe network, TimeProvider time)
    {
        this.network = network;
        clock = new(time);
    }

    public PipeReader Input => incoming.Reader;

    public PipeWriter Output => outgoing.Writer;

    private static ReadOnlySpan<byte> Mark => "MDB\u0001"u8;

    /// <summary>The client's middleware.</summary>
    public static Task OpenAsync(ConnectionContext connection, ConnectionDelegate next, TimeProvider time)
    {
        connection.Transport.Output.Write(Mark);
        return RunAsync(connection, next, time);
    }

    /// <summary>The gateway's middleware. It passes all other connections on unchanged.</summary>
    public static async Task AcceptAsync(ConnectionContext connection, ConnectionDelegate next, TimeProvider time)
    {
        var input = connection.Transport.Input;
        var first = await input.ReadAsync().ConfigureAwait(false);
        var isPaced = new SequenceReader<byte>(first.Buffer).IsNext(Mark);
        input.AdvanceTo(first.Buffer.GetPosition(isPaced ? Mark.Length : 0));
        if (isPaced)
        {
            await RunAsync(connection, next, time).ConfigureAwait(false);
        }
        else if (!first.IsCanceled)
        {
            await next(connection).ConfigureAwait(false);
        }
    }

    public void Dispose() => ended.Dispose();

    private static async Task RunAsync(ConnectionContext connection, ConnectionDelegate next, TimeProvider time)
    {
        using var paced = new PacedConnection(connection.Transport, time);
        connection.Transport = paced;
        var loops = Task.WhenAll(
            paced.RunLoopAsync(paced.ReceiveAsync, paced.incoming.Writer.Complete),
            paced.RunLoopAsync(paced.SendAsync, paced.outgoing.Reader.Complete));
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            await paced.ended.CancelAsync().ConfigureAwait(false);
            await loops.ConfigureAwait(false);
            connection.Transport = paced.network;

            // Orleans has completed the pipes that it saw, but not these.
            await paced.network.Input.CompleteAsync().ConfigureAwait(false);
            await paced.network.Output.CompleteAsync().ConfigureAwait(false);
        }
    }

    // When one direction ends, so does the other. Orleans receives the cause through its pipe.
    private async Task RunLoopAsync(Func<Task> loop, Action<Exception?> complete)
    {
        try
        {
            await loop().ConfigureAwait(false);
            complete(null);
        }
        catch (Exception exception)
        {
            complete(ended.IsCancellationRequested ? null : exception);
        }

        await ended.CancelAsync().ConfigureAwait(false);
    }

    private async Task ReceiveAsync()
    {
        while (true)
        {
            var read = await network.Input.ReadAsync(ended.Token).ConfigureAwait(false);
            network.Input.AdvanceTo(ReadRecords(read.Buffer), read.Buffer.End);
            WakeSender();
            var flushed = await incoming.Writer.FlushAsync(ended.Token).ConfigureAwait(false);
            if (read.IsCompleted || read.IsCanceled || flushed.IsCompleted)
            {
                return;
            }
        }
    }

    private SequencePosition ReadRecords(ReadOnlySequence<byte> received)
    {
        var reader = new SequenceReader<byte>(received);
        while (!reader.End)
        {
            if (missingBytes > 0)
            {
                var count = Math.Min(missingBytes, reader.UnreadSpan.Length);
                incoming.Writer.Write(reader.UnreadSpan[..count]);
                reader.Advance(count);
                missingBytes -= count;
                Interlocked.Add(ref owedConfirmations, missingBytes == 0 ? 1 : 0);
            }
            else if (reader.TryReadLittleEndian(out int head))
            {
                ReadHead(head);
            }
            else
            {
                break;
            }
        }

        return reader.Position;
    }

    private void ReadHead(int head)
    {
        lock (gate)
        {
            if (head is 0 or > BulkWindow.MaxPieceBytes || head < -unconfirmed.Count)
            {
                throw new InvalidDataException($"a bulk connection has received the invalid record {head}");
            }

            missingBytes = Math.Max(0, head);
            for (var i = head; i < 0; i++)
            {
                window.Confirm(unconfirmed.Dequeue(), clock.Now);
            }
        }
    }

    // The sender waits either for room in the window or for bytes from Orleans.
    private void WakeSender()
    {
        lock (gate)
        {
            idleSender?.SetResult();
            idleSender = null;
        }

        outgoing.Reader.CancelPendingRead();
    }

    private async Task SendAsync()
    {
        while (true)
        {
            await WaitForWorkAsync().ConfigureAwait(false);
            var read = await outgoing.Reader.ReadAsync(ended.Token).ConfigureAwait(false);
            if (Interlocked.Exchange(ref owedConfirmations, 0) is > 0 and var owed)
            {
                WriteHead(-owed);
            }

            var rest = WritePieces(read.Buffer);
            var isDone = read.IsCompleted && rest.IsEmpty;
            outgoing.Reader.AdvanceTo(rest.Start);
            var flushed = await network.Output.FlushAsync(ended.Token).ConfigureAwait(false);
            if (isDone || flushed.IsCompleted || flushed.IsCanceled)
            {
                return;
            }
        }
    }

    private Task WaitForWorkAsync()
    {
        lock (gate)
        {
            if (HasRoom() || Volatile.Read(ref owedConfirmations) > 0)
            {
                return Task.CompletedTask;
            }

            idleSender = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return idleSender.Task.WaitAsync(ended.Token);
        }
    }

    private bool HasRoom() => unconfirmed.Count < MaxUnconfirmedPieces && window.HasRoom(clock.Now);

    private ReadOnlySequence<byte> WritePieces(ReadOnlySequence<byte> rest)
    {
        lock (gate)
        {
            while (!rest.IsEmpty && HasRoom())
            {
                var count = (int)Math.Min(rest.Length, window.PieceBytes(clock.Now));
                unconfirmed.Enqueue(window.Send(count, clock.Now));
                WriteHead(count);
                foreach (var segment in rest.Slice(0, count))
                {
                    network.Output.Write(segment.Span);
                }

                rest = rest.Slice(count);
            }

            return rest;
        }
    }

    private void WriteHead(int head)
    {
        BinaryPrimitives.WriteInt32LittleEndian(network.Output.GetSpan(HeadBytes), head);
        network.Output.Advance(HeadBytes);
    }
}
