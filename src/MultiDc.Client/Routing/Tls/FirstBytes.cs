using System.Buffers;
using System.IO.Pipelines;

namespace MultiDc.Routing.Tls;

/// <summary>
/// Tells connections with TLS from those without. A TLS handshake begins with 0x16, 3 and a version that is not 0. Orleans begins with a
/// length of at most 1024, so its third byte is 0. Whoever connects speaks first.
/// </summary>
internal static class FirstBytes
{
    private const byte HandshakeRecord = 0x16;
    private const byte MajorVersion = 3;
    private const int Needed = 3;

    /// <summary>Who says nothing for so long is not kept.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>Waits until the other end says something. Returns false if that does not happen in time.</summary>
    public static async Task<bool> HaveComeAsync(PipeReader input, TimeProvider time) =>
        await AreTlsAsync(input, time).ConfigureAwait(false) is not null;

    /// <summary>Waits for the first bytes, and leaves them in the reader.</summary>
    /// <param name="input">The connection.</param>
    /// <param name="time">The clock.</param>
    /// <returns>Null if they did not come in time, or the connection was closed before.</returns>
    public static async Task<bool?> AreTlsAsync(PipeReader input, TimeProvider time)
    {
        using var patience = new CancellationTokenSource(Patience, time);
        try
        {
            return await AreTlsAsync(input, patience.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (patience.IsCancellationRequested)
        {
            return null;
        }
    }

    private static async Task<bool?> AreTlsAsync(PipeReader input, CancellationToken cancellationToken)
    {
        while (true)
        {
            var result = await input.ReadAsync(cancellationToken).ConfigureAwait(false);
            if (result.Buffer.Length >= Needed)
            {
                var isTls = AreTls(result.Buffer);
                input.AdvanceTo(result.Buffer.Start);
                return isTls;
            }

            input.AdvanceTo(result.Buffer.Start, result.Buffer.End);
            if (result.IsCompleted || result.IsCanceled)
            {
                return null;
            }
        }
    }

    private static bool AreTls(in ReadOnlySequence<byte> received)
    {
        Span<byte> first = stackalloc byte[Needed];
        received.Slice(0, Needed).CopyTo(first);
        return first is [HandshakeRecord, MajorVersion, not 0];
    }
}
