using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>The second half of a round: carries out what the node wants. It persists, sends, applies and answers.</summary>
internal sealed partial class PumpLoop
{
    // True if a read at a follower may wait for the end of an intent.
    private bool followersAwaitIntents;

    private async ValueTask CarryOutAllAsync()
    {
        ObserveTime();
        await writer.EndUnlessInBackgroundAsync();
        Probes.Begin();
        var applies = HeldBack.Decide();
        while (Node.TryGetReady(applies, out var ready))
        {
            await CarryOutAsync(ready);
            await writer.EndUnlessInBackgroundAsync();
        }

        HeldBack.Publish(applies);
    }

    private async ValueTask CarryOutAsync(Ready ready)
    {
        // Probes must not confirm an earlier term once anything of this one is written or sent.
        stamp.Publish(Node.Term);

        // Revoke the published lease before a message leaves that may end it, or that announces a later commit.
        Lease.Publish();

        // 1. Begin the write, and send the messages that need not wait for it.
        await writer.BeginAsync(ready);
        readAhead.Begin(ready.Write?.Entries ?? []);

        // 2. When the write is durable, send the others. If it goes on in the background, a later call of this method does that.
        await writer.EndUnlessInBackgroundAsync();
        if (!IsWriting && ready.EntriesToApply.Count > 0 && (ready.Write?.MessagesWhenDurable ?? ready.Messages).Count > 0)
        {
            // The messages leave on this thread, and the leader waits for them: they must not wait until everything is applied.
            await Task.Yield();
        }

        // 3. Apply and answer.
        if (ready.Write?.Snapshot is { } installed)
        {
            await stateMachine.LoadAsync();
            proposals.ForgetUpTo(installed.LastIncluded.Index);
            HistoryFetcher.BeginAt(storage.State.Applied, Arrivals.ChangesOf(installed));
            Split.Publish(stateMachine.Split, setup.History);
            Size.Reset(Arrivals.Size);
            PumpLog.SnapshotInstalled(setup.Logger, setup.Sender.Address, installed.LastIncluded);
        }

        if (ready.EntriesToApply.Count > 0)
        {
            RequirePayloads(ready.EntriesToApply);
            traces.BeginApply(ready.EntriesToApply);
            await readAhead.WaitAsync(ready.EntriesToApply);
            await ApplyAsync(ready.EntriesToApply);
        }

        reads.Take(ready, findLeader);
        await ServeReadsAsync();

        // 4. Advance.
        Node.Advance();
        if (ready.SnapshotsToSend.Count > 0)
        {
            refillStreams.Begin(ready.SnapshotsToSend);
        }
    }

    // The round goes on until all is applied. Otherwise a follower could take entries faster than it applies them.
    private async ValueTask ApplyAsync(IReadOnlyList<LogEntry> entries)
    {
        while (true)
        {
            var results = await stateMachine.ApplyAsync(
                entries, options.MaxRowsPerApply,
                options.ReadsRowsTogether ? new(storage.State, entries.SelectMany(ReadAhead.KeysOf)) : null, setup.Node.MaxApplyBytes);
            if (results.Length == entries.Count)
            {
                Answer(entries, results);
                return;
            }

            Answer([.. entries.Take(results.Length)], results);
            entries = [.. entries.Skip(results.Length)];
            await Task.Yield();
        }
    }

    // A witness applies nothing: its applied index moves over entries of which it has only the ids.
    private void RequirePayloads(IReadOnlyList<LogEntry> entries)
    {
        var isFull = Node.Configuration.Contains(Node.Id) && !Node.Configuration.IsWitness(Node.Id);
        Invariant.Require(
            !isFull || entries.All(static entry => entry.Kind != EntryKind.WithheldCommand), "only a witness is told ids without payloads");
    }

    private void Answer(IReadOnlyList<LogEntry> entries, ApplyResult[] results)
    {
        setup.History.Add(stateMachine.Changes, entries[^1].Index, stateMachine.DeletesOfAbsentKeys);
        var isWatched = Node.Role == RaftRole.Leader && IsAnyChangeWatched();
        var phase = Split.State.Phase;
        Split.Publish(stateMachine.Split, setup.History);
        isWatched |= Split.State.Phase != phase;
        isWatched |= followersAwaitIntents;
        followersAwaitIntents &= Open.HasIntents;
        stateMachine.ForgetChanges();
        Size.NoteApplied(entries[^1].Id);
        for (var i = 0; i < results.Length; i++)
        {
            proposals.Settle(entries[i], results[i]);
        }

        AwaitedWrites.Settle(entries, results);
        setup.Metrics.EntriesApplied.Add(results.Length);
        if (isWatched || stateMachine.HasRenewedLeases)
        {
            // A follower wakes watchers, and starts the clock of a lease, when it applies. That must not wait for the next heartbeat.
            Node.TellCommit();
        }

        Lease.Publish();
    }

    private bool IsAnyChangeWatched()
    {
        var (watched, changes) = (WatchesOfOthers.Keys, stateMachine.Changes);
        for (var i = 0; !watched.IsEmpty && i < changes.Count; i++)
        {
            if (watched.MayMatch(changes[i].Key.Span))
            {
                return true;
            }
        }

        return false;
    }

    private async ValueTask InstallAsync(SnapshotRequest request)
    {
        await writer.EndAsync();
        if (request.Term < Node.Term)
        {
            Node.TakeCommitted(request.Snapshot);
        }
        else
        {
            Node.Step(request);
        }

        await CarryOutAllAsync();
    }

    private ValueTask<bool> ServeReadsAsync() => reads.ServeAsync(storage, Node, readClock, findLeader);
}
