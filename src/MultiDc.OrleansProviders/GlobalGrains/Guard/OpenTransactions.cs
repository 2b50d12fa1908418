using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>
/// Lets the transactions of an activation, or of a group, end before a deactivation. That would lose their locks and votes, and their other
/// grains would wait for Orleans' timeouts. Safety does not depend on this class.
/// </summary>
internal sealed class OpenTransactions(TimeProvider time)
{
    private const int MaxTransactions = 256;

    // A grain that has written nothing may never hear how a transaction has ended.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(20);

    private readonly Lock gate = new();
    private readonly Dictionary<Guid, long> lastCalls = [];
    private int runningCalls;

    // Transactions that begin and end within a call to this grain. Their ids are unknown here.
    private int ownTransactions;
    private long closedAt;
    private TimeSpan closedFor;

    /// <summary>True if the call brings a new transaction to a grain that is about to be deactivated.</summary>
    public bool Refuses(TransactionCall call)
    {
        lock (gate)
        {
            var isNew = call.Step == TransactionStep.Begin
                || (call.Step == TransactionStep.Join && ownTransactions == 0 && !lastCalls.ContainsKey(call.Id));
            return isNew && closedFor > TimeSpan.Zero && time.GetElapsedTime(closedAt) < closedFor;
        }
    }

    public bool TryEnter(TransactionCall call)
    {
        lock (gate)
        {
            if (Refuses(call))
            {
                return false;
            }

            Count(call, 1);
            return true;
        }
    }

    public void Leave(TransactionCall call)
    {
        lock (gate)
        {
            Count(call, -1);
            if (call.Step == TransactionStep.End)
            {
                lastCalls.Remove(call.Id);
            }
        }
    }

    /// <summary>Refuses new transactions for the given duration, and waits a limited time for the open ones.</summary>
    public async Task CloseAsync(TimeSpan duration, CancellationToken cancellationToken)
    {
        var beganAt = time.GetTimestamp();
        lock (gate)
        {
            closedAt = beganAt;
            closedFor = duration;
        }

        while (!IsIdle() && time.GetElapsedTime(beganAt) < Patience && !cancellationToken.IsCancellationRequested)
        {
            await Task.Delay(PollPause, time, CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>True if a transaction that is not known to have ended has called within this time.</summary>
    public bool HasCallWithin(TimeSpan duration)
    {
        lock (gate)
        {
            return runningCalls > 0 || lastCalls.Values.Any(at => time.GetElapsedTime(at) < duration);
        }
    }

    /// <summary>Ends a pause of this duration early, unless a deactivation has replaced it with another.</summary>
    public void Reopen(TimeSpan duration)
    {
        lock (gate)
        {
            if (closedFor == duration)
            {
                closedFor = TimeSpan.Zero;
            }
        }
    }

    private bool IsIdle()
    {
        lock (gate)
        {
            return runningCalls == 0 && lastCalls.Values.All(at => time.GetElapsedTime(at) >= Patience);
        }
    }

    private void Count(TransactionCall call, int change)
    {
        runningCalls += change;
        if (call.Step == TransactionStep.Begin)
        {
            ownTransactions += change;
        }
        else if (call.Step == TransactionStep.Join || lastCalls.ContainsKey(call.Id))
        {
            if (!lastCalls.ContainsKey(call.Id))
            {
                MakeRoom();
            }

            lastCalls[call.Id] = time.GetTimestamp();
        }
    }

    private void MakeRoom()
    {
        if (lastCalls.Count == 0)
        {
            return;
        }

        var oldest = lastCalls.MinBy(static one => one.Value);
        if (lastCalls.Count >= MaxTransactions || time.GetElapsedTime(oldest.Value) >= Patience)
        {
            lastCalls.Remove(oldest.Key);
        }
    }
}
