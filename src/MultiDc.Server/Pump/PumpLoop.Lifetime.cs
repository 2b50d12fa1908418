using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>Starts the rounds, finds out why they have ended, and closes the replica.</summary>
internal sealed partial class PumpLoop
{
    /// <summary>
    /// Runs until the pump is stopped, or cannot go on. Then it answers everything that waits, and closes the store. Never throws.
    /// </summary>
    /// <param name="source">Ticks the pump while the node needs ticks. Null: the caller does.</param>
    public async Task<PumpStop> RunAsync(ITickSource? source)
    {
        Ticks.Source = source;
        PumpStop stop;
        try
        {
            await stateMachine.LoadAsync();
            HistoryFetcher.BeginAt(storage.State.Applied);
            Split.Publish(stateMachine.Split, setup.History);
            await Size.OpenAsync();
            ExpectTicks();
            compaction.Report();
            stop = await RunRoundsAsync();
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            stop = new(PumpStopReason.Requested, "the replica was closed");
        }
        catch (FencedException exception)
        {
            stop = new(PumpStopReason.Fenced, exception.Message);
        }
        catch (StoreFullException exception)
        {
            stop = new(PumpStopReason.StoreFull, exception.Message);
        }
        catch (StoreUnavailableException exception)
        {
            stop = new(PumpStopReason.StoreUnavailable, exception.Message);
        }
        catch (IOException exception)
        {
            stop = new(PumpStopReason.StoreFailed, exception.Message);
        }
        catch (Exception exception) when (exception.GetBaseException() is OutOfMemoryException)
        {
            PumpLog.OutOfMemory(setup.Logger, setup.Sender.Address, ProcessLimits.HeapBytes >> 20);
            stop = new(PumpStopReason.OutOfMemory, "the process had no memory left");
        }
        catch (Exception exception)
        {
            stop = await ExplainAsync(exception);
        }

        Keepalive?.EndRound();
        await CloseAsync(stop);
        return stop;
    }

    // A violated invariant, an unknown format, or a bug: this replica must not go on. But if a newer activation has fenced this one, its
    // outdated view is the cause, and there is no reason for an alarm.
    private async ValueTask<PumpStop> ExplainAsync(Exception exception)
    {
        try
        {
            await storage.ConfirmEpochAsync();
        }
        catch (FencedException fenced)
        {
            return new(PumpStopReason.Fenced, fenced.Message);
        }
        catch (StoreUnavailableException unavailable)
        {
            // Nobody can tell now whether this replica is wrong, or its successor. If it is this one, its next opening fails again.
            PumpLog.Unexplained(setup.Logger, setup.Sender.Address, exception);
            return new(PumpStopReason.StoreUnavailable, unavailable.Message);
        }
        catch (Exception)
        {
            // The store cannot tell. The first exception counts.
        }

        PumpLog.Broken(setup.Logger, setup.Sender.Address, exception);
        return new(PumpStopReason.Broken, exception.Message);
    }

    private async Task CloseAsync(PumpStop stop)
    {
        setup.Metrics.Stops.Add(1, new KeyValuePair<string, object?>("reason", stop.Reason.ToString()));
        PumpLog.Stopped(setup.Logger, setup.Sender.Address, stop.Reason, stop.Detail);
        Lease.Revoke();
        stamp.Revoke();
        inbox.Close();
        Ticks.Dispose();
        KeyLeases.Dispose();
        Clock.Dispose();
        stopping.Cancel();
        await background.WhenAllAsync();
        if (writer.CurrentWrite is { } write)
        {
            // The next opening finds out what became of it.
            await write.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }

        while (inbox.TryTakeRequest(out var request) || inbox.TryTakeCompletion(out request))
        {
            request.Abandon(stop);
        }

        Arrivals.AbandonAll(stop);
        proposals.AbandonAll(stop);
        reads.AbandonAll(stop);
        appliedWaits.AbandonAll(stop);
        setup.History.Close();
        CatchUps.Clear();
        Status.Close();
        Placement.Close();
        compaction.EndPurge(isDone: false);
        compaction.GiveBackBudget();
        backlog.GiveBackBudget();
        backlogReads.GiveBackWindow();
        Memory.Dispose();
        await Size.CloseAsync(stop);
        await storage.DisposeAsync();
    }
}
