using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Fetches the older watch history from other replicas, after this one was opened or has installed a snapshot.
/// <see cref="HistoryFetchPlan"/> decides. Neither replica's pump takes part, so an idle group stays idle.
/// </summary>
internal sealed class HistoryFetcher(
    ReplicaPumpSetup setup, RaftNode node, PublishedStatus status, BackgroundWork background, CancellationToken stopping)
{
    /// <summary>How long the verdict "safe" waits for a fetch.</summary>
    public static readonly TimeSpan LongestAwaited = TimeSpan.FromSeconds(30);

    private int begun;
    private volatile int overdue;

    /// <summary>True while stopping another replica could lose history that this one is about to get. Any thread may ask.</summary>
    public bool IsAwaited => setup.History.RunningFetch > overdue;

    /// <summary>Resets the history to the state, and begins to fetch what is older. Call it on the pump's turn.</summary>
    /// <param name="applied">The state's index.</param>
    /// <param name="recent">The changes that came with a snapshot.</param>
    public void BeginAt(LogIndex applied, RecentChanges? recent = null)
    {
        var group = node.Configuration;
        if (setup.HistoryCalls is not { } calls || group.IsWitness(node.Id) || IsWhole(recent?.After ?? new(applied.Value)))
        {
            setup.History.BeginAt(applied, recent);
            return;
        }

        setup.History.BeginAt(applied, recent, ++begun);

        // The status is published only at the end of this round.
        background.Add(RunAsync(begun, calls, () => status.Current is var now && now.Applied >= applied ? now.Configuration : group));
    }

    /// <summary>Answers another replica's request. Null if this one cannot yet. Can be called from any thread.</summary>
    public OlderChanges? Answer(OlderChangesRequest request)
    {
        // A witness passes over entries without seeing their changes. A replica that is no member yet may become one.
        var group = status.Current.Configuration;
        if (group.IsWitness(node.Id))
        {
            return OlderChanges.None;
        }

        return group.Contains(node.Id) ? setup.History.ReadOlder(request.UpTo, request.MaxBytes, setup.Options.HistoryPageBytes) : null;
    }

    private bool IsWhole(Revision compactedTo) => compactedTo.Value <= setup.FirstRevision.Value;

    private async Task RunAsync(int number, IHistoryCalls calls, Func<GroupConfiguration> readGroup)
    {
        await Task.Yield();
        try
        {
            using var timer = setup.Time.CreateTimer(_ => StopAwaiting(number), null, LongestAwaited, Timeout.InfiniteTimeSpan);
            var outcome = await FetchAsync(number, calls, readGroup);
            setup.Metrics.WatchHistoryFetches.Add(1, new KeyValuePair<string, object?>("outcome", outcome.ToString().ToLowerInvariant()));
            PumpLog.HistoryFetched(setup.Logger, setup.Sender.Address, setup.History.CompactedTo, outcome);
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // The history ends with the pump.
        }
        catch (Exception exception)
        {
            // The replica works without its older history.
            PumpLog.HistoryFetchFailed(setup.Logger, setup.Sender.Address, exception);
        }
        finally
        {
            setup.History.EndFetch(number);
            status.TellChanged();
        }
    }

    private async Task<FetchOutcome> FetchAsync(int number, IHistoryCalls calls, Func<GroupConfiguration> readGroup)
    {
        var plan = new HistoryFetchPlan();
        var begunAt = setup.Time.GetTimestamp();
        while (setup.History.RunningFetch == number)
        {
            stopping.ThrowIfCancellationRequested();
            var upTo = setup.History.CompactedTo;
            if (IsWhole(upTo))
            {
                return FetchOutcome.Complete;
            }

            switch (plan.Next(FindPeers(readGroup(), calls), setup.Time.GetElapsedTime(begunAt)))
            {
                case FetchStep.Ask ask:
                    var answer = await AskAsync(calls, ask, upTo);
                    if (answer?.Page is { } page)
                    {
                        setup.History.Prepend(number, page, upTo);
                    }

                    plan.Hear(ask, upTo, answer, setup.Time.GetElapsedTime(begunAt));
                    break;
                case FetchStep.Wait wait:
                    await Task.Delay(wait.Pause, setup.Time, stopping);
                    break;
                case FetchStep.End end:
                    return end.Outcome;
            }
        }

        return FetchOutcome.Evicted;
    }

    private ReplicaId[]? FindPeers(GroupConfiguration group, IHistoryCalls calls)
    {
        if (!group.Contains(node.Id))
        {
            return null;
        }

        if (group.IsWitness(node.Id))
        {
            return [];
        }

        return
        [
            .. group.Members.Where(member => member != node.Id && !group.IsWitness(member))
                .OrderBy(member => setup.Members.DatacenterOf(member) is { } place ? calls.DistanceTo(place) : TimeSpan.MaxValue),
        ];
    }

    private async Task<OlderChanges?> AskAsync(IHistoryCalls calls, FetchStep.Ask ask, Revision upTo)
    {
        if (setup.Members.PlaceOf(ask.Member) is not { } place)
        {
            return null;
        }

        try
        {
            var peer = ReplicaAddress.Of(setup.Sender.Address.Shard, place);
            return await calls.AskAsync(peer, new(setup.Sender.Frame(ask.Member, []), upTo, ask.MaxBytes), stopping);
        }
        catch (Exception exception) when (!stopping.IsCancellationRequested)
        {
            PumpLog.HistoryNotSent(setup.Logger, setup.Sender.Address, place, exception.Message);
            return null;
        }
    }

    private void StopAwaiting(int number)
    {
        overdue = Math.Max(overdue, number);
        status.TellChanged();
    }
}
