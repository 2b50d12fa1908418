using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Queueing;

/// <summary>
/// Lets calls wait before they reach the client. The client refuses a burst, and its time limit would run while a call waits. Orleans
/// repeats no call, and a failed activation costs more processor time than one that succeeds.
/// </summary>
/// <param name="places">How many small calls may be in progress.</param>
/// <param name="maxWaiting">How many more may wait.</param>
/// <param name="patience">After this time a call's caller has gone, so it is not sent any more.</param>
/// <param name="time">The clock.</param>
/// <param name="metrics">Counts the calls that wait, and those that are refused.</param>
internal sealed class CallQueue(int places, int maxWaiting, TimeSpan patience, TimeProvider time, ProviderMetrics metrics)
{
    private const int BusyPoolItems = 64;
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private readonly Lock access = new();
    private readonly WaitingCalls<Waiter> waiting = new();
    private int used;

    /// <summary>Returns a random fraction, which spreads the retries.</summary>
    public Func<double> Jitter { get; init; } = Random.Shared.NextDouble;

    /// <summary>
    /// The time limit for a call that is sent now, or null for the client's. While Orleans activates a burst of grains, the thread pool may
    /// read no answer for many seconds. That is no outage of MultiDc, and must not make a write unknown.
    /// </summary>
    public TimeSpan? CallTimeout => waiting.Count > 0 || ThreadPool.PendingWorkItemCount > BusyPoolItems ? patience : null;

    /// <summary>Sends a call when it is its turn, and again while the answer says that MultiDc is overloaded.</summary>
    /// <param name="kind">Decides its turn.</param>
    /// <param name="weight">The places that it takes.</param>
    /// <param name="send">Makes the call.</param>
    /// <param name="isOverloaded">True for an answer that says so. The call has then had no effect.</param>
    /// <param name="refuse">Makes such an answer from a text.</param>
    /// <param name="cancellationToken">Takes the call out of the queue.</param>
    public async Task<T> RunAsync<T>(
        CallKind kind, int weight, Func<Task<T>> send, Func<T, bool> isOverloaded, Func<string, T> refuse,
        CancellationToken cancellationToken)
    {
        var arrivedAt = time.GetTimestamp();
        if (await EnterOrRefuseAsync(kind, weight, arrivedAt, cancellationToken).ConfigureAwait(false) is { } refusal)
        {
            cancellationToken.ThrowIfCancellationRequested();
            metrics.RefusedCalls.Add(1);
            return refuse(refusal);
        }

        try
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                var answer = await send().ConfigureAwait(false);
                if (!isOverloaded(answer))
                {
                    return answer;
                }

                // It keeps its place meanwhile, so that no other call adds to the overload.
                var pause = RetryPause * (0.5 + Jitter());
                if (time.GetElapsedTime(arrivedAt) + pause >= patience)
                {
                    metrics.RefusedCalls.Add(1);
                    return answer;
                }

                await Task.Delay(pause, time, cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            Leave(weight);
        }
    }

    // Null if the call has got its places. It throws nothing, because very many calls may give up at once.
    private async ValueTask<string?> EnterOrRefuseAsync(CallKind kind, int weight, long arrivedAt, CancellationToken cancellationToken)
    {
        LinkedListNode<Waiter> waiter;
        lock (access)
        {
            if (used < places)
            {
                used += weight;
                return null;
            }

            if (waiting.Count >= maxWaiting)
            {
                return $"{maxWaiting} calls of Orleans' providers already wait in this silo. Call fewer grains at once, or add silos";
            }

            waiter = waiting.Add(kind, new(weight, arrivedAt));
        }

        metrics.WaitingCalls.Add(1);
        using var timer = time.CreateTimer(GiveUp, waiter, patience, Timeout.InfiniteTimeSpan);
        using var cancellation = cancellationToken.UnsafeRegister(GiveUp, waiter);
        var hasEntered = await waiter.Value.Task.ConfigureAwait(false);
        metrics.WaitingCalls.Add(-1);
        return hasEntered ? null
            : $"the call has waited {patience.TotalSeconds:0} s behind others of Orleans' providers in this silo. "
                + "Call fewer grains at once, add silos, or raise SiloMessagingOptions.ResponseTimeout";
    }

    private void GiveUp(object? state)
    {
        var waiter = (LinkedListNode<Waiter>)state!;
        lock (access)
        {
            if (waiting.TryRemove(waiter))
            {
                waiter.Value.SetResult(false);
            }
        }
    }

    private void Leave(int weight)
    {
        lock (access)
        {
            used -= weight;
            while (used < places && waiting.Count > 0)
            {
                // Timers are late in a busy process.
                var next = waiting.Take(oldest => time.GetElapsedTime(oldest.ArrivedAt) > patience / 2);
                var isWanted = time.GetElapsedTime(next.ArrivedAt) < patience;
                used += isWanted ? next.Weight : 0;
                next.SetResult(isWanted);
            }
        }
    }

    private sealed class Waiter(int weight, long arrivedAt) : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public int Weight => weight;

        public long ArrivedAt => arrivedAt;
    }
}
