using System.Diagnostics.CodeAnalysis;

namespace MultiDc.Routing.Bulk;

/// <summary>
/// Hands large requests to Orleans only as fast as they arrive at the other side. Orleans' own queue has no limit, and a request in it can
/// no longer be refused. A reply takes as long as the request's work, so a ping behind the request confirms its arrival.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle, and calls may outlive their link.")]
internal sealed class CallWindow(TimeProvider time)
{
    private readonly BulkClock clock = new(time);
    private readonly BulkWindow window = new();
    private readonly SemaphoreSlim turn = new(1);
    private readonly Lock gate = new();
    private TaskCompletionSource? waiting;
    private long bytesSincePing;
    private int pings;

    /// <summary>True while requests are on their way.</summary>
    public bool IsBusy => Volatile.Read(ref pings) > 0;

    /// <summary>Waits for room, in the order of arrival, and then begins a call.</summary>
    /// <param name="bytes">The size of the request.</param>
    /// <param name="maxWait">How long it may wait.</param>
    /// <param name="isPaced">True for a <see cref="PacedConnection"/>, which needs the next request before the last is confirmed.</param>
    /// <param name="send">Begins the call.</param>
    /// <param name="ping">Makes a small call on the same connection.</param>
    /// <returns>The call, or null if it was not sent.</returns>
    public async Task<Task<T>?> TryBeginAsync<T>(long bytes, TimeSpan maxWait, bool isPaced, Func<Task<T>> send, Func<Task> ping)
    {
        using var expiry = new CancellationTokenSource(maxWait, time);
        if (!await TryTakeTurnAsync(isPaced, expiry.Token).ConfigureAwait(false))
        {
            return null;
        }

        try
        {
            var call = send();
            if (Count(bytes) is { } piece)
            {
                _ = ConfirmAsync(piece, call, ping);
            }

            return call;
        }
        finally
        {
            turn.Release();
        }
    }

    private async Task<bool> TryTakeTurnAsync(bool isPaced, CancellationToken expiry)
    {
        var hasTurn = false;
        try
        {
            await turn.WaitAsync(expiry).ConfigureAwait(false);
            hasTurn = true;
            while (FindWait(isPaced) is { } confirmation)
            {
                await confirmation.Task.WaitAsync(expiry).ConfigureAwait(false);
            }

            return true;
        }
        catch (OperationCanceledException)
        {
            if (hasTurn)
            {
                turn.Release();
            }

            return false;
        }
    }

    private TaskCompletionSource? FindWait(bool isPaced)
    {
        lock (gate)
        {
            var hasRoom = window.HasRoom(clock.Now) || (isPaced && pings < 2);
            waiting = hasRoom ? null : new(TaskCreationOptions.RunContinuationsAsynchronously);
            return waiting;
        }
    }

    // Small requests share a ping.
    private SentPiece? Count(long bytes)
    {
        lock (gate)
        {
            bytesSincePing += bytes;
            if (bytesSincePing < window.PieceBytes(clock.Now))
            {
                return null;
            }

            var piece = window.Send(bytesSincePing, clock.Now);
            bytesSincePing = 0;
            pings++;
            return piece;
        }
    }

    // A failed ping needs no report, because the caller sees what becomes of the call.
    private async Task ConfirmAsync(SentPiece piece, Task call, Func<Task> ping)
    {
        var pinging = PingAsync(ping);
        pinging.Ignore();
        var first = await Task.WhenAny(call, pinging).ConfigureAwait(false);
        lock (gate)
        {
            if (first.IsCompletedSuccessfully)
            {
                window.Confirm(piece, clock.Now);
            }
            else
            {
                window.Abandon(piece);
            }

            pings--;
            waiting?.TrySetResult();
        }
    }

    // Turns an immediate exception into a failed task.
    private static async Task PingAsync(Func<Task> ping) => await ping().ConfigureAwait(false);
}
