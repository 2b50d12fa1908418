using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Configuration;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Cancels the message that delivers a relayed call as the options of its caller demand. Orleans would apply those of this process.
/// </summary>
internal sealed class CallerCancellation(IServiceProvider services, MessagingOptions own)
{
    // Orleans can cancel a message only while it waits for the response.
    private static readonly TimeSpan TimeToCancel = TimeSpan.FromSeconds(1);

    /// <summary>How long Orleans must wait for the response.</summary>
    public static TimeSpan TimeoutOf(RelayedCall call) => call.CancelsOnTimeout ? call.Remaining + TimeToCancel : call.Remaining;

    /// <param name="call">The call.</param>
    /// <param name="body">The call's request, or its envelope.</param>
    /// <param name="send">Hands that body to Orleans before it returns.</param>
    public Task<Response> SendAsync(RelayedCall call, IInvokable body, Func<Task<Response>> send)
    {
        if (call.Request.IsCancellable && (call.CancelsOnTimeout || MustHideToken(call)))
        {
            return SendAndCancelAsync(call, body, send);
        }

        RelayedCall.RestoreToken(call.Request, call.Cancellation);
        return send();
    }

    // Orleans would stop waiting as soon as the token fires, and drop the method's outcome.
    private bool MustHideToken(RelayedCall call) => call.WaitsForAcknowledgement && !own.WaitForCancellationAcknowledgement;

    private async Task<Response> SendAndCancelAsync(RelayedCall call, IInvokable body, Func<Task<Response>> send)
    {
        call.Cancellation.ThrowIfCancellationRequested();
        using var cancelling = CancellationTokenSource.CreateLinkedTokenSource(call.Cancellation);
        var isHidden = MustHideToken(call);
        RelayedCall.RestoreToken(call.Request, isHidden ? CancellationToken.None : cancelling.Token);
        var sent = send();
        using var signal = isHidden ? cancelling.Token.Register(() => OrleansRuntime.SignalCancellation(services, body)) : default;
        try
        {
            return await sent.WaitAsync(call.CancelsOnTimeout ? call.Remaining : Timeout.InfiniteTimeSpan).ConfigureAwait(false);
        }
        catch (TimeoutException) when (!sent.IsCompleted)
        {
            sent.Ignore();
            await cancelling.CancelAsync().ConfigureAwait(false);
            throw new TimeoutException($"The call to {call.Target} has no response in time, and was cancelled. It may have run.");
        }
        catch (OperationCanceledException cancelled) when (cancelled.CancellationToken == cancelling.Token)
        {
            throw new OperationCanceledException(call.Cancellation);
        }
    }
}
