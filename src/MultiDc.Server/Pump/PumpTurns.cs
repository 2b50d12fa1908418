using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>Passes work to a pump's own turns, from any thread.</summary>
internal sealed class PumpTurns(ReplicaInbox inbox, ReplicaPumpOptions options, ReplicaMetrics metrics)
{
    /// <summary>Queues a request. Returns why it is refused, or null if it was queued.</summary>
    public (RejectionReason Reason, string Detail)? TryAdd(PumpRequest request)
    {
        if (inbox.TryAddRequest(request))
        {
            if (inbox.IsClosed)
            {
                // The pump may have emptied the inbox just before. If it has answered the request, this changes nothing.
                request.Abandon(new(PumpStopReason.Requested, "the replica has stopped"));
            }

            return null;
        }

        if (inbox.IsClosed)
        {
            return (RejectionReason.NotReady, "the replica has stopped");
        }

        metrics.RequestsRefused.Add(1);
        return (RejectionReason.Overloaded, $"{options.MaxWaitingRequests} requests wait already");
    }

    /// <summary>Runs something on a turn of the pump.</summary>
    /// <param name="turn">What to run.</param>
    /// <param name="otherwise">The result if the pump has ended, or has no room for the request.</param>
    public Task<TResult> RunAsync<TResult>(Func<TResult> turn, TResult otherwise)
    {
        var request = new TurnRequest<TResult>(() => ValueTask.FromResult(turn()), otherwise);
        return TryAdd(request) is null ? request.Result : Task.FromResult(otherwise);
    }

    /// <summary>
    /// Runs something on a turn of the pump, before any request. This has no limit, so use it only for the end of work that the pump has
    /// started, and for notices that are queued at most once.
    /// </summary>
    public void Continue(Action turn) => inbox.AddCompletion(new TurnRequest<bool>(
        () =>
        {
            turn();
            return ValueTask.FromResult(true);
        },
        false));

    /// <inheritdoc cref="Continue(Action)"/>
    /// <returns>The result, or the default value if the pump has ended.</returns>
    public Task<TResult?> ContinueAsync<TResult>(Func<ValueTask<TResult?>> turn)
    {
        var request = new TurnRequest<TResult?>(turn, default);
        inbox.AddCompletion(request);
        return request.Result;
    }
}
