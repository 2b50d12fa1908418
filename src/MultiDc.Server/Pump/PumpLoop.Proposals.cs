using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>Proposes a write to the node, or tells its caller why not.</summary>
internal sealed partial class PumpLoop
{
    // Short, because a handover takes about a round trip. If it still lasts, the next attempt waits in LeaderChange.
    private static readonly TimeSpan RetryAfterHandover = TimeSpan.FromMilliseconds(1);

    private void Propose(ProposeRequest request)
    {
        // A replica that has lost the leadership must answer "not leader", even if it has many open proposals. Some of these may stay open
        // forever.
        var most = options.MaxOpenProposals + (request.HasPriority ? ReplicaInbox.ReservedRequests : 0);
        var isFull = Node.Role == RaftRole.Leader && proposals.Count >= most;
        var refusal = IsGivenUp(request) ? Overloaded(WaitedTooLong)
            : isFull ? Overloaded($"the fate of {proposals.Count} writes is open")
            : TryPropose(request);
        if (refusal is not null)
        {
            request.Complete(new(refusal));
        }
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
