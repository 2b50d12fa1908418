using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;

namespace MultiDc.Routing.Tls;

/// <summary>
/// Reads a connection for Orleans. If it begins with a <see cref="RefusalNotice"/>, reading fails with the reason. Everything else passes
/// unchanged.
/// </summary>
/// <param name="inner">The connection's own reader.</param>
internal sealed class NoticeReader(PipeReader inner) : PipeReader
{
    private bool hasBegun;

    /// <summary>Runs the rest of a connection with such a reader.</summary>
    public static async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var transport = connection.Transport;
        connection.Transport = new Pipes(new NoticeReader(transport.Input), transport.Output);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            // Whoever opened the transport also closes it.
            connection.Transport = transport;
        }
    }

    public override ValueTask<System.IO.Pipelines.ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        hasBegun ? inner.ReadAsync(cancellationToken) : BeginAsync(cancellationToken);

    public override bool TryRead(out System.IO.Pipelines.ReadResult result) => inner.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => inner.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => inner.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => inner.CompleteAsync(exception);

    private async ValueTask<System.IO.Pipelines.ReadResult> BeginAsync(CancellationToken cancellationToken)
    {
        var result = await inner.ReadAsync(cancellationToken).ConfigureAwait(false);
        while (RefusalNotice.CanBegin(result.Buffer))
        {
            if (result.IsCompleted || RefusalNotice.IsWhole(result.Buffer))
            {
                var reason = RefusalNotice.Decode(result.Buffer);
                inner.AdvanceTo(result.Buffer.End);
                throw new TlsException(
                    $"it refuses this connection: {reason ?? "no reason given"}", isMistake: reason != RefusalNotice.TooMany);
            }

            if (result.IsCanceled)
            {
                return result;
            }

            inner.AdvanceTo(result.Buffer.Start, result.Buffer.End);
            result = await inner.ReadAsync(cancellationToken).ConfigureAwait(false);
        }

        hasBegun = !result.Buffer.IsEmpty;
        return result;
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
