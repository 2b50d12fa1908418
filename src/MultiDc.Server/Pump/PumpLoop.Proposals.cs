using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>Proposes a write to the node, or tells its caller why not.</summary>
internal sealed partial class PumpLoop
{
    // Short, because a handover takes about a round trip. If it still lasts, the next attempt waits in LeaderChange.
    private static readonly TimeSpan RetryAfterHandover = TimeSpan.FromMilliseconds(1);

    /// <inheritdoc cref="PendingProposals.TypicalCommit"/>
    public TimeSpan TypicalCommit => proposals.TypicalCommit;

    // A retry appends nothing. A second entry would be as late as the first, and add to the load that delays it.
    private ValueTask ProposeUnlessRetryAsync(ProposeRequest request)
    {
        if (Node.Role == RaftRole.Leader)
        {
            if (request.Write is { } write && stateMachine.HasDecided(write.Session, write.Sequence))
            {
                return AnswerFromSessionAsync(request, write);
            }

            if (proposals.TryJoin(request, Node.Term))
            {
                return ValueTask.CompletedTask;
            }
        }

        if ((RefuseIfOverloaded(request) ?? TryPropose(request)) is { } refusal)
        {
            request.Complete(new(refusal));
        }

        return ValueTask.CompletedTask;
    }

    private async ValueTask AnswerFromSessionAsync(ProposeRequest request, WriteId write)
    {
        WriteResult? result = null;
        try
        {
            result = await stateMachine.RecallAsync(write.Session, write.Sequence);
        }
        finally
        {
            // A failure of the store ends the pump, which no longer knows of this request.
            request.Complete(new(result ?? new Unknown("the replica stopped while it read the result of the write")));
        }
    }

    private Rejected? RefuseIfOverloaded(ProposeRequest request)
    {
        if (IsGivenUp(request))
        {
            return Overloaded(WaitedTooLong);
        }

        // A replica that has lost the leadership must answer "not leader", even if it has many open proposals. Some of these may stay open
        // forever.
        if (Node.Role != RaftRole.Leader)
        {
            return null;
        }

        if (proposals.Count >= options.MaxOpenProposals + (request.HasPriority ? ReplicaInbox.ReservedRequests : 0))
        {
            return Overloaded($"the fate of {proposals.Count} writes is open");
        }

        if (request is { Write: not null, HasPriority: false, EndsTransaction: false } && !proposals.HasRoomFor(request, Node.Term))
        {
            return Overloaded($"writes arrive faster than the disks and links carry them, and take {TypicalCommit.TotalMilliseconds:0} ms");
        }

        return null;
    }

    private Rejected? TryPropose(ProposeRequest request)
    {
        var result = request.ProposeTo(Node);
        if (result.Refusal == ProposalRefusal.None)
        {
            request.ProposedAs = result.Id;
            proposals.Add(request);
            traces.Add(result.Id, request.Trace, Node.Configuration);
        }

        return result.Refusal switch
        {
            ProposalRefusal.None => null,
            ProposalRefusal.Overloaded => Overloaded("too many bytes of writes are not yet committed"),
            ProposalRefusal.TransferInProgress =>
                new(RejectionReason.Overloaded, "the leadership is being handed over") { RetryAfter = RetryAfterHandover },
            ProposalRefusal.TermNotCommitted => new(RejectionReason.NotReady, "the new leader has not committed yet"),
            ProposalRefusal.ConfigurationInProgress =>
                new(RejectionReason.PreconditionFailed, "another change of the membership is under way"),
            ProposalRefusal.NotCaughtUp => new(RejectionReason.PreconditionFailed, result.Detail!),
            ProposalRefusal.ConfigurationInvalid => new(RejectionReason.InvalidArgument, result.Detail!),
            _ => Rejected.By(RejectionReason.NotLeader, "this replica does not lead", FindLeader()),
        };
    }

    private Rejected Overloaded(string detail)
    {
        setup.Metrics.RequestsRefused.Add(1);
        return new(RejectionReason.Overloaded, detail) { RetryAfter = options.RetryAfter };
    }
}
