using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;

namespace MultiDc.Server.Pump;

/// <summary>
/// The queues of one pump. Raft messages and callers' requests have separate queues with limits, so neither can crowd out the other.
/// <see cref="PumpTicks"/> has the ticks.
/// </summary>
internal sealed class ReplicaInbox(int maxMessages, int maxRequests)
{
    /// <summary>This many requests with priority wait before all others. Further ones wait with these.</summary>
    public const int ReservedRequests = 256;

    private readonly ConcurrentQueue<PumpRequest> reserve = new();
    private readonly ConcurrentQueue<RaftMessage> messages = new();
    private readonly ConcurrentQueue<PumpRequest> requests = new();
    private readonly ConcurrentQueue<PumpRequest> completions = new();
    private readonly WakeSignal wake = new();
    private int messageCount;
    private int requestCount;
    private int reserveCount;
    private volatile bool closed;

    /// <summary>True if the pump has ended, so that everything is rejected.</summary>
    public bool IsClosed => closed;

    public int MessageCount => Volatile.Read(ref messageCount);

    public int RequestCount => Volatile.Read(ref requestCount) + Volatile.Read(ref reserveCount);

    /// <summary>The part of <see cref="RequestCount"/> that waits in the reserve.</summary>
    public int ReserveCount => Volatile.Read(ref reserveCount);

    /// <summary>False if the queue is full. Then the message is dropped, and Raft sends it again.</summary>
    /// <param name="message">The message.</param>
    /// <param name="wakes">
    /// True if the pump must handle the message soon. Otherwise it waits until something else wakes the pump, at the latest the next tick
    /// with an effect.
    /// </param>
    public bool TryAddMessage(RaftMessage message, bool wakes = true) => TryAdd(messages, message, ref messageCount, maxMessages, wakes);

    /// <summary>False if the queue is full or closed.</summary>
    public bool TryAddRequest(PumpRequest request) =>
        (request.HasPriority && TryAdd(reserve, request, ref reserveCount, ReservedRequests, wakes: true))
        || TryAdd(requests, request, ref requestCount, maxRequests, wakes: true);

    /// <summary>
    /// Adds a result of work that the pump itself has started, or a notice that is queued at most once. So there is no limit.
    /// </summary>
    public void AddCompletion(PumpRequest completion)
    {
        completions.Enqueue(completion);
        wake.Set();
    }

    /// <summary>The pump awaits this until something is queued. False if the pump is to end.</summary>
    public WakeSignal Wake => wake;

    /// <summary>Call this before taking anything. Later additions wake the pump again.</summary>
    public void ResetWake() => wake.Reset();

    /// <summary>Notes that more is queued than one round has taken.</summary>
    public void WakeAgain() => wake.Set();

    public bool TryTakeMessage([NotNullWhen(true)] out RaftMessage? message) => TryTake(messages, out message, ref messageCount);

    public bool TryTakeRequest([NotNullWhen(true)] out PumpRequest? request) =>
        TryTake(reserve, out request, ref reserveCount) || TryTake(requests, out request, ref requestCount);

    public bool TryTakeCompletion([NotNullWhen(true)] out PumpRequest? completion) => completions.TryDequeue(out completion);

    /// <summary>Refuses everything from now on.</summary>
    public void Close() => closed = true;

    private bool TryAdd<T>(ConcurrentQueue<T> queue, T item, ref int count, int max, bool wakes)
    {
        if (closed)
        {
            return false;
        }

        if (Interlocked.Increment(ref count) > max)
        {
            Interlocked.Decrement(ref count);
            return false;
        }

        queue.Enqueue(item);
        if (wakes)
        {
            wake.Set();
        }

        return true;
    }

    private static bool TryTake<T>(ConcurrentQueue<T> queue, [NotNullWhen(true)] out T? item, ref int count)
        where T : class
    {
        if (!queue.TryDequeue(out item))
        {
            return false;
        }

        Interlocked.Decrement(ref count);
        return true;
    }
}
