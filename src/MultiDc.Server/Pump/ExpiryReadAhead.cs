using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// Prepares the next entry that deletes expired keys, while the pump goes on. Each replica reads their rows. The leader first waits for
/// the silo's pace, and proposes the entry when it has the rows. Only the pump's own turns call this class.
/// </summary>
internal sealed partial class ExpiryReadAhead(
    ReplicaPumpSetup setup, KeyValueStateMachine stateMachine, BackgroundWork background, Action wake, CancellationToken stopping)
{
    private const int ReadsAtOnce = 16;

    private (int Loads, int Expiries, bool Leads)? begun;
    private volatile bool isReading;
    private bool hasPlace;
    private long deadlinesSeen;

    /// <summary>Call this after each round in which keys are due. True if the leader may propose their end.</summary>
    public bool Prepare(ulong first, ulong now, bool leads)
    {
        var next = (stateMachine.Loads, stateMachine.Expiries, leads);
        if (setup.Expiry is not { } budget || isReading || begun == next)
        {
            return !isReading;
        }

        // As many keys as have come meanwhile go without a pause. Otherwise they could come faster than they go.
        var unpaced = stateMachine.DeadlinesSet - deadlinesSeen;
        Forget();
        (begun, hasPlace) = (next, !leads && budget.TryEnter());
        if (leads || hasPlace)
        {
            isReading = true;
            background.Add(ReadAsync(first, now, leads ? budget : null, unpaced));
        }

        return !isReading;
    }

    /// <summary>Call this after each round in which no key is due, and at the end.</summary>
    public void Forget()
    {
        deadlinesSeen = stateMachine.DeadlinesSet;
        if (begun is null)
        {
            return;
        }

        if (hasPlace)
        {
            setup.Expiry!.Leave();
        }

        (begun, hasPlace) = (null, false);
        stateMachine.Expiring.Clear();
    }

    private async Task ReadAsync(ulong first, ulong now, ExpiryBudget? pace, long unpaced)
    {
        var expiries = stateMachine.Expiries;
        try
        {
            var rows = await ListAsync(first, now);
            if (pace?.Reserve(rows.Length - unpaced, setup.Time) is { Ticks: > 0 } pause)
            {
                // Thousands of shards may wait, so none keeps its keys.
                rows = [];
                setup.Metrics.ExpiryWaits.Add(pause.TotalSeconds);
                await Task.Delay(pause, setup.Time, stopping);
                rows = await ListAsync(first, now);
            }

            // Other stores take one call at a time.
            var reads = setup.Storage.CanGoOnWhileWriting ? rows.Chunk(ReadsAtOnce) : [];
            foreach (var some in reads.TakeWhile(_ => begun is not null && expiries == stateMachine.Expiries))
            {
                await Task.WhenAll(some.Select(row => stateMachine.Expiring.ReadAsync(setup.Storage.State, row)));
                await Task.Yield();
            }
        }
        catch (Exception exception)
        {
            // The state machine reads for itself then, and the pump handles what is wrong with the store.
            LogNotRead(setup.Logger, setup.Sender.Address, exception.Message);
        }

        isReading = false;
        wake();
    }

    private async Task<ReadOnlyMemory<byte>[]> ListAsync(ulong first, ulong now)
    {
        const int Max = KeyValueStateMachine.MaxExpiredKeysOfEntry;
        var rows = new List<ReadOnlyMemory<byte>>();
        using var view = setup.Storage.State.OpenView();
        await foreach (var row in view.ScanFirstAsync(StateRows.DeadlineRows(first), StateRows.DeadlineRows(now + 1), false, Max, stopping))
        {
            rows.Add(StateRows.EntryKey(StateRows.BoundKeyOfRow(row.Key).Key.Span));
            if (rows.Count == Max)
            {
                break;
            }
        }

        return [.. rows];
    }

    [LoggerMessage(1770, LogLevel.Debug, "Replica {Replica} has not read its expired keys ahead: {Reason}")]
    private static partial void LogNotRead(ILogger logger, ReplicaAddress replica, string reason);
}
