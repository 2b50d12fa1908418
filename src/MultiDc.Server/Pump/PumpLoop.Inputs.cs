using System.Diagnostics;

namespace MultiDc.Server.Pump;

/// <summary>The first half of a round: takes completions, messages, ticks and requests, and gives them to the node.</summary>
internal sealed partial class PumpLoop
{
    private const string WaitedTooLong = "it waited longer here than its caller did";

    private int ticksSinceEpochCheck;

    /// <summary>What a message counts in <see cref="Memory"/> while it waits in the inbox.</summary>
    public static long BytesOf(RaftMessage message)
    {
        var bytes = 0L;
        foreach (var entry in (message as AppendRequest)?.Entries ?? [])
        {
            bytes += entry.SizeBytes;
        }

        return bytes;
    }

    private async ValueTask TakeInputsAsync()
    {
        var ticks = Ticks.GiveUneventful();
        var takenBytes = 0L;
        while (inbox.TryTakeCompletion(out var completion))
        {
            await ((ITurn)completion).RunAsync();
        }

        for (var i = 0; i < options.MaxWaitingMessages && inbox.TryTakeMessage(out var message); i++)
        {
            TakeMessage(message);
            takenBytes += BytesOf(message);
        }

        if (Ticks.GiveOther())
        {
            ticks++;
            Lease.WakeForReaders();
        }

        Arrivals.RefuseThoseOfFormerLeader();
        if (ticks > 0)
        {
            suspicion.CountTicks(ticks);
            Placement.Tick();
            setup.Sender.Watches.ForgetOld(setup.Time);
            WatchesOfOthers.ForgetOld(setup.Time);
            ReportQueuedAppends();
        }

        writer.CountTicks(ticks);
        HeldBack.CountTicks(ticks);
        await ConfirmEpochPeriodicallyAsync(ticks);

        for (var i = 0; i < options.MaxRequestsPerRound && !HeldBack.IsHolding && inbox.TryTakeRequest(out var request); i++)
        {
            await TakeRequestAsync(request);
            takenBytes += (request as ProposeRequest)?.WaitingBytes ?? 0;
            if (request is ITurn { EndsRound: true })
            {
                break;
            }
        }

        if (takenBytes > 0)
        {
            // Now the log has them. The round may wait for the store before it ends.
            compaction.Report();
            Memory.Remove(takenBytes);
        }

        if (inbox.RequestCount > 0)
        {
            inbox.WakeAgain();
        }
    }

    private void ReportQueuedAppends()
    {
        if (Node.Role != RaftRole.Leader)
        {
            return;
        }

        Report(Node.Configuration.Voters.AsSpan());
        Report(Node.Configuration.OutgoingVoters.AsSpan());
        Report(Node.Configuration.Learners.AsSpan());

        void Report(ReadOnlySpan<ReplicaId> members)
        {
            foreach (var member in members)
            {
                Node.ReportQueued(member, member != Node.Id && HasQueued(member));
            }
        }
    }

    private bool HasQueued(ReplicaId member) => Fitness.IsWriting(member) || setup.Transport.HasQueued(setup.Sender, member);

    private void TakeMessage(RaftMessage message)
    {
        ObserveTime();
        suspicion.Hear(message);
        if (suspicion.Ignores(message) || (message is SnapshotRequest snapshot && !Arrivals.TakeWithoutState(snapshot)))
        {
            return;
        }

        // The next tick would be too late: the node would take the appends for lost, and send no more until they are written.
        if (message is HeartbeatResponse && Fitness.IsWriting(message.From))
        {
            Node.ReportQueued(message.From, hasQueued: true);
        }

        Node.Step(message);
        traces.Hear(message);
        HeldBack.Hear(message);
        followersAwaitIntents |= message is ReadIndexRequest && Open.HasIntents;
        Keepalive?.NoteHeard(message);
        setup.Heard?.Invoke(message, message switch
        {
            AppendAccepted accepted when Node.Role == RaftRole.Leader && Node.Term == accepted.Term => Node.TermAt(accepted.Match),
            HeartbeatRequest heartbeat => Node.TermAt(heartbeat.Commit),
            AppendRequest append => Node.TermAt(append.Commit),
            _ => null,
        });
    }

    // A leader that neither writes nor reads would otherwise never learn that a later activation has taken its place.
    private ValueTask ConfirmEpochPeriodicallyAsync(int ticks)
    {
        ticksSinceEpochCheck += ticks;
        if (ticksSinceEpochCheck < epochCheckTicks)
        {
            return ValueTask.CompletedTask;
        }

        ticksSinceEpochCheck = 0;
        return storage.ConfirmEpochAsync();
    }

    private async ValueTask TakeRequestAsync(PumpRequest request)
    {
        switch (request)
        {
            case LinearizableRead late when IsGivenUp(late):
                setup.Metrics.RequestsRefused.Add(1);
                late.Refuse(new(RejectionReason.Overloaded, WaitedTooLong) { RetryAfter = options.RetryAfter });
                break;
            case ProposeRequest propose:
                await ProposeUnlessRetryAsync(propose);
                break;
            case LinearizableRead read when options.UnsafeReadsWithoutReadIndex:
                await read.ServeAsync(storage.State);
                break;
            case LinearizableRead read when usesLeases && Node.LeaseHolds(Now()):
                Node.Wake();
                reads.BeginUnderLease(Node, read);
                break;
            case LinearizableRead read:
                reads.Begin(Node, read, findLeader);
                break;
            case AppliedWait wait:
                appliedWaits.Add(wait);
                break;
            case ITurn turn:
                await turn.RunAsync();
                break;
            default:
                throw new UnreachableException();
        }
    }

    // Work that nobody waits for any more would only delay the requests behind it.
    private bool IsGivenUp(PumpRequest request) => request.GivenUpAt is { } at && setup.Time.GetTimestamp() >= at;
}
