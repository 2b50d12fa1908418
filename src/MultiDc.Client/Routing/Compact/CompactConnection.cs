using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace MultiDc.Routing.Compact;

/// <summary>
/// Keeps a connection between datacenters from repeating the protocol's own bytes: the addresses and names in every message, and the
/// contents of heartbeats and pings. It runs between TLS and Orleans, and has no thread or timer.
/// <para>
/// Compression reveals through packet lengths how similar two inputs are. So only the parts that <see cref="MessageParts"/> declares as
/// public share a history. Keys, values, tickets and session proofs are sent as they are, and never influence a length.
/// </para>
/// </summary>
internal sealed class CompactConnection : IDuplexPipe
{
    private static readonly PipeOptions Unbounded =
        new(pauseWriterThreshold: 0, resumeWriterThreshold: 0, useSynchronizationContext: false);

    private CompactConnection(IDuplexPipe network, BodyRule? bodies)
    {
        var input = new CompactInput(network.Input);
        Input = input;
        Output = new CompactOutput(network.Output, () => input.IsAgreed, bodies);
    }

    public PipeReader Input { get; }

    public PipeWriter Output { get; }

    /// <summary>The client's middleware. If the gateway does not agree, as in release 0.6.0, the messages stay as they are.</summary>
    public static async Task OpenAsync(ConnectionContext connection, ConnectionDelegate next, BodyRule? bodies)
    {
        var network = connection.Transport;
        connection.Transport = new CompactConnection(network, bodies);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            connection.Transport = network;
        }
    }

    /// <summary>The gateway's middleware. It passes a connection on unchanged unless its greeting has the mark.</summary>
    public static async Task AcceptAsync(ConnectionContext connection, ConnectionDelegate next, BodyRule? bodies)
    {
        var input = connection.Transport.Input;
        var read = await input.ReadAsync().ConfigureAwait(false);
        var greeting = CompactGreeting.Find(read.Buffer);
        while (greeting is null && !read.IsCompleted && !read.IsCanceled)
        {
            input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            read = await input.ReadAsync().ConfigureAwait(false);
            greeting = CompactGreeting.Find(read.Buffer);
        }

        input.AdvanceTo(read.Buffer.Start);
        if (read.IsCanceled)
        {
            return;
        }

        var isOffered = greeting is not null && CompactGreeting.HasMark(greeting);
        await (isOffered ? OpenAsync(connection, next, bodies) : next(connection)).ConfigureAwait(false);
    }

    public static void Copy(ReadOnlySequence<byte> bytes, IBufferWriter<byte> output)
    {
        foreach (var segment in bytes)
        {
            output.Write(segment.Span);
        }
    }

    /// <summary>A pipe that one thread both writes and reads. Its owner bounds it.</summary>
    public static Pipe CreateBuffer() => new(Unbounded);

    /// <summary>Shows the reader of such a pipe what has been written.</summary>
    public static void Publish(Pipe buffer)
    {
        var flush = buffer.Writer.FlushAsync();
        if (!flush.IsCompletedSuccessfully)
        {
            throw new UnreachableException("a pipe without a limit has not accepted its bytes");
        }
    }
}
