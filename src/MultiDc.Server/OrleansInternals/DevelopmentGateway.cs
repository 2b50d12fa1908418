using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Routing.Compact;
using Orleans.Configuration;

namespace MultiDc.Server.OrleansInternals;

/// <summary>
/// Lets the gateway of the development silo answer to two cluster ids. MultiDc's clients expect the datacenter's name, and the
/// application's own clients expect Orleans' default. Both sides compare the id in the preamble, so this exchanges it in both directions.
/// </summary>
internal static class DevelopmentGateway
{
    private const int MaxPreambleBytes = 1024;
    private const byte EndOfObject = 0xE0;

    public static void AddTo(IConnectionBuilder pipe, string datacenter)
    {
        var own = pipe.ApplicationServices.GetRequiredService<ILocalSiloDetails>().ClusterId;
        if (new[] { datacenter, ClusterOptions.DefaultClusterId }.Except([own]).ToArray() is [var other])
        {
            pipe.Use(next => connection => RunAsync(connection, next, own, other));
        }
    }

    /// <summary>Passes every connection on as it is, unless its preamble has the id <paramref name="other"/>.</summary>
    public static async Task RunAsync(ConnectionContext connection, ConnectionDelegate next, string own, string other)
    {
        var open = connection.Transport;
        if (await ExchangeAsync(open.Input, other, own) is not { } preamble)
        {
            await next(connection);
            return;
        }

        var (input, output) = (new Pipe(), new Pipe());
        connection.Transport = new Ends(input.Reader, output.Writer);

        // Each ends when Orleans closes the connection, and passes its exception on.
        _ = ForwardAsync(Task.FromResult<byte[]?>(preamble), open.Input, input.Writer);
        _ = ForwardAsync(ExchangeAsync(output.Reader, own, other), output.Reader, open.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            await input.Reader.CompleteAsync();
            await output.Writer.CompleteAsync();
        }
    }

    private static async Task ForwardAsync(Task<byte[]?> preamble, PipeReader from, PipeWriter to)
    {
        Exception? failure = null;
        try
        {
            await to.WriteAsync(await preamble);
            await from.CopyToAsync(to);
        }
        catch (Exception exception)
        {
            failure = exception;
        }

        await to.CompleteAsync(failure);
        await from.CompleteAsync(failure);
    }

    // A preamble follows its length. If it has another id, this returns null and consumes nothing.
    private static async Task<byte[]?> ExchangeAsync(PipeReader reader, string id, string replacement)
    {
        var buffer = (await reader.ReadAtLeastAsync(sizeof(int))).Buffer;
        var length = buffer.Length < sizeof(int) ? 0 : BinaryPrimitives.ReadInt32LittleEndian(buffer.Slice(0, sizeof(int)).ToArray());
        reader.AdvanceTo(buffer.Start);
        if (length is <= 0 or > MaxPreambleBytes)
        {
            return null;
        }

        buffer = (await reader.ReadAtLeastAsync(sizeof(int) + length)).Buffer;
        var received = buffer.Length < sizeof(int) + length ? [] : buffer.Slice(0, sizeof(int) + length).ToArray();
        var preamble = CompactGreeting.RemoveMark(received);
        var ending = EndingOf(id);
        if (preamble.Length < sizeof(int) + ending.Length || !preamble.AsSpan().EndsWith(ending))
        {
            reader.AdvanceTo(buffer.Start);
            return null;
        }

        reader.AdvanceTo(buffer.GetPosition(received.Length));
        byte[] exchanged = [.. preamble.AsSpan(..^ending.Length), .. EndingOf(replacement)];
        BinaryPrimitives.WriteInt32LittleEndian(exchanged, exchanged.Length - sizeof(int));
        return CompactGreeting.HasMark(received) ? CompactGreeting.AddMark(exchanged) : exchanged;
    }

    // The id is the last field. Orleans writes a short length as one byte whose lowest bit is set.
    private static byte[] EndingOf(string id) => [(byte)((id.Length << 1) | 1), .. Encoding.ASCII.GetBytes(id), EndOfObject];

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
