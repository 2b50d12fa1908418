using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Replicas;

/// <summary>
/// Lets the requests of clients wait while this replica gives up or takes over the leadership. That takes about a round trip. A client
/// that is refused meanwhile needs much longer: it asks every other replica, and pauses. Any thread may use this class.
/// </summary>
/// <param name="pump">The pump of the replica.</param>
/// <param name="own">Its place.</param>
/// <param name="time">The clock.</param>
/// <param name="metrics">Counts the calls that wait.</param>
internal sealed class LeaderChange(ReplicaPump pump, ReplicaPlace own, TimeProvider time, ReplicaMetrics metrics)
{
    /// <summary>The greatest number of calls that wait. Further ones go to the pump, which refuses them.</summary>
    public const int MaxWaiting = 1024;

    /// <summary>The longest time that a call waits. By then the change has probably failed, and another replica may lead.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(400);

    private int waiting;

    /// <summary>Waits until the change has ended, for at most half of the request's time limit. Returns the rest of the limit.</summary>
    /// <param name="timeout">The time limit of the request.</param>
    /// <param name="isWrite">False for a read, which a leader also serves while it hands over.</param>
    public ValueTask<TimeSpan> WaitAsync(TimeSpan timeout, bool isWrite) =>
        timeout > TimeSpan.Zero && IsUnderWay(pump.Status, isWrite) ? new(WaitUntilEndedAsync(timeout, isWrite)) : new(timeout);

    private bool IsUnderWay(PumpStatus status, bool isWrite) => status switch
    {
        { Role: RaftRole.Leader } => isWrite && status.IsHandingOver,

        // A candidate has won the pre-votes, or its leader has asked it to campaign. So it will probably win.
        { Role: RaftRole.Candidate } => true,

        // This replica takes the seat of its leader. The leader passes requests on to it a round trip before it steps down.
        { HeardLeader: { } leader } => leader.Seat() == own.Seat() && Seats.TurnOf(leader) < Seats.TurnOf(own),
        _ => false,
    };

    // A replica that has just voted does not know the next leader yet, so its refusal could not name it.
    private bool HasEnded(bool isWrite) =>
        pump.IsClosed || (pump.Status is not { Role: RaftRole.Follower, Leader: null } and var status && !IsUnderWay(status, isWrite));

    private async Task<TimeSpan> WaitUntilEndedAsync(TimeSpan timeout, bool isWrite)
    {
        var begunAt = time.GetTimestamp();
        var hasPlace = Interlocked.Increment(ref waiting) <= MaxWaiting;
        metrics.CallsWaitingForLeader.Add(1);
        try
        {
            using var patience = new CancellationTokenSource(timeout / 2 < LongestWait ? timeout / 2 : LongestWait, time);

            // Get the task before looking at the status, so that no change is missed.
            while (hasPlace && !patience.IsCancellationRequested && pump.LeadershipChanged is var changed && !HasEnded(isWrite))
            {
                await changed.WaitAsync(patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            metrics.CallsWaitingForLeader.Add(-1);
            Interlocked.Decrement(ref waiting);
        }

        return timeout - time.GetElapsedTime(begunAt) is { Ticks: > 0 } left ? left : TimeSpan.Zero;
    }
}
