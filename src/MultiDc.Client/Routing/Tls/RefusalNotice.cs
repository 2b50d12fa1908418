using System.Buffers;
using System.Text;
using Microsoft.AspNetCore.Connections;
using MultiDc.Routing.Certificates;

namespace MultiDc.Routing.Tls;

/// <summary>
/// The last words of an end that refuses a connection. TLS 1.3 does not tell why a certificate was refused, and Orleans only closes the
/// connection. So the end that refuses first sends the reason as a line of text. It cannot be the beginning of an Orleans connection, which
/// starts with a small number.
/// </summary>
internal static class RefusalNotice
{
    /// <summary>The longest notice, in bytes.</summary>
    public const int MaxBytes = 1024;

    /// <summary>The only reason that goes away without anybody's help.</summary>
    public const string TooMany = "too many connections begin there at the same time";

    private const byte End = (byte)'\n';

    /// <summary>How long the sender waits for the other end to read it.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private static ReadOnlySpan<byte> Mark => "MultiDc refuses: "u8;

    /// <summary>The bytes of a notice.</summary>
    public static byte[] Encode(string reason)
    {
        var text = Encoding.UTF8.GetBytes(reason.ReplaceLineEndings(" "));
        return [.. Mark, .. text.AsSpan(0, Math.Min(text.Length, MaxBytes - Mark.Length - 1)), End];
    }

    /// <summary>True if these first bytes of a connection can be the beginning of a notice.</summary>
    public static bool CanBegin(in ReadOnlySequence<byte> received)
    {
        Span<byte> first = stackalloc byte[Mark.Length];
        var length = (int)Math.Min(received.Length, first.Length);
        received.Slice(0, length).CopyTo(first);
        return length > 0 && first[..length].SequenceEqual(Mark[..length]);
    }

    /// <summary>True if the end has arrived.</summary>
    public static bool IsWhole(in ReadOnlySequence<byte> received) => received.PositionOf(End) is not null || received.Length >= MaxBytes;

    /// <summary>The reason in a notice, without characters that could deceive a reader of logs and terminals. Null if it is none.</summary>
    public static string? Decode(in ReadOnlySequence<byte> received)
    {
        if (received.Length < Mark.Length || !CanBegin(received))
        {
            return null;
        }

        var text = Encoding.UTF8.GetString(received.Slice(Mark.Length, Math.Min(received.Length, MaxBytes) - Mark.Length));
        return ForeignText.Plain(text.Split((char)End, 2)[0]);
    }

    /// <summary>Sends a notice, and waits a moment until the other end has read it and closed the connection.</summary>
    public static async Task SendAsync(ConnectionContext connection, string reason, TimeProvider time)
    {
        using var patience = new CancellationTokenSource(Patience, time);
        try
        {
            await connection.Transport.Output.WriteAsync(Encode(reason), patience.Token).ConfigureAwait(false);

            // If data that nobody has read is left when a connection closes, the other end may lose what it has not read either.
            var isOpen = true;
            while (isOpen)
            {
                var result = await connection.Transport.Input.ReadAsync(patience.Token).ConfigureAwait(false);

                // If both ends refuse each other, neither waits for the other one.
                isOpen = result is { IsCompleted: false, IsCanceled: false } && !CanBegin(result.Buffer);
                connection.Transport.Input.AdvanceTo(result.Buffer.End);
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            // The other end does not read, or has gone. It finds out less, but is refused all the same.
        }
    }
}
