using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>Hands in commands, and changes of the membership.</summary>
internal sealed partial class ReplicaPump
{
    private const int ClosingsAtOnce = 64;

    /// <inheritdoc cref="Pump.AwaitedWrites"/>
    public AwaitedWrites AwaitedWrites => loop.AwaitedWrites;

    /// <inheritdoc cref="PendingProposals.TypicalCommit"/>
    public TimeSpan TypicalCommit => loop.TypicalCommit;

    /// <summary>
    /// Proposes a command. The result comes when the entry at its index is applied: the command itself, or what another leader has put
    /// there.
    /// </summary>
    /// <param name="payload">The command.</param>
    /// <param name="patience">The time after which the caller waits no more, so that the command is not proposed. Null: no limit.</param>
    /// <param name="trace">Null if nobody records one.</param>
    /// <param name="hasPriority">True if it may use the reserve.</param>
    /// <param name="command">The write that the payload encodes. If it is given, a retry appends no second entry.</param>
    public Task<ApplyResult> ProposeAsync(
        ReadOnlyMemory<byte> payload, TimeSpan? patience = null, WriteTrace? trace = null, bool hasPriority = false,
        WriteCommand? command = null) =>
        ProposeAsync(_ => loop.Clock.Propose(payload), patience, trace, payload.Length, hasPriority, command);

    /// <summary>
    /// Removes the keys and values from the results that sessions got up to an index. Only the leader can, so a follower makes sure that
    /// there is one. What is refused now remains for the next call.
    /// </summary>
    public async Task CloseSessionsAsync(LogIndex upTo)
    {
        foreach (var closings in (await turns.RunAsync(() => loop.CreateClosings(upTo), [])).Chunk(ClosingsAtOnce))
        {
            if (Status.Role != RaftRole.Leader)
            {
                Wake();
                return;
            }

            await Task.WhenAll(closings.Select(closing => ProposeAsync(KeyValueCommandCodec.Encode(closing))));
        }
    }

    /// <summary>Proposes a new session. An attempt with the id of an open proposal joins it, and gets the same session.</summary>
    public Task<ApplyResult> ProposeOpeningAsync(Guid? openingId, TimeSpan patience, bool hasPriority)
    {
        var payload = KeyValueCommandCodec.Encode(OpenSessionCommand.Instance);
        var request = new ProposeAlone(_ => loop.Clock.Propose(payload))
        {
            GivenUpAt = GivenUpAt(patience),
            WaitingBytes = payload.Length,
            HasPriority = hasPriority,
            OpeningId = openingId,
        };
        HandIn(request);
        return request.Result;
    }

    /// <summary>Proposes a command whose result is returned together with others.</summary>
    /// <param name="payload">The command.</param>
    /// <param name="patience">The time after which the caller waits no more, so that the command is not proposed. Null: no limit.</param>
    /// <param name="decisions">Collects the results.</param>
    /// <param name="write">The index of the write among them.</param>
    /// <param name="trace">Null if nobody records one.</param>
    /// <param name="hasPriority">True if it may use the reserve.</param>
    /// <param name="command">The write that the payload encodes. If it is given, a retry appends no second entry.</param>
    public void Propose(
        ReadOnlyMemory<byte> payload, TimeSpan? patience, WriteDecisions decisions, int write, WriteTrace? trace,
        bool hasPriority = false, WriteCommand? command = null) =>
        HandIn(new ProposeTogether(loop.Clock, payload, decisions, write)
        {
            GivenUpAt = GivenUpAt(patience),
            Trace = trace,
            WaitingBytes = payload.Length,
            HasPriority = hasPriority,
            Write = command is null ? null : new(command.Session, command.Sequence),
            EndsTransaction = command?.Operation is FinishOperation or AskOperation,
        });

    /// <summary>Lets the followers in a datacenter commit the writes that were handed in before this call.</summary>
    public void OfferCommitTo(DatacenterId datacenter)
    {
        _ = turns.RunAsync(Offer, false);

        bool Offer()
        {
            foreach (var voter in loop.Node.Configuration.Voters)
            {
                if (setup.Members.DatacenterOf(voter) == datacenter)
                {
                    loop.Node.OfferCommitTo(voter);
                }
            }

            return true;
        }
    }

    /// <summary>
    /// Changes the membership (dissertation §4). <see cref="Applied"/> when the first configuration of the change is committed. A joint
    /// one is left later, see <see cref="PumpStatus.Configuration"/>.
    /// </summary>
    public async Task<WriteResult> ChangeConfigurationAsync(
        IReadOnlyList<ConfigurationChange> changes, ConfigurationTransition transition) =>
        (await ProposeAsync(node => node.ProposeConfiguration(changes, transition))).Result;

    /// <summary>Leaves a joint configuration that was entered explicitly.</summary>
    public async Task<WriteResult> LeaveJointAsync() => (await ProposeAsync(static node => node.ProposeLeaveJoint())).Result;

    private Task<ApplyResult> ProposeAsync(
        Func<RaftNode, ProposalResult> propose, TimeSpan? patience = null, WriteTrace? trace = null, int bytes = 0,
        bool hasPriority = false, WriteCommand? command = null)
    {
        var request = new ProposeAlone(propose)
        {
            GivenUpAt = GivenUpAt(patience),
            Trace = trace,
            WaitingBytes = bytes,
            HasPriority = hasPriority,
            Write = command is null ? null : new(command.Session, command.Sequence),
            EndsTransaction = command?.Operation is FinishOperation or AskOperation,
        };
        HandIn(request);
        return request.Result;
    }

    private void HandIn(ProposeRequest request)
    {
        if (request.WaitingBytes > 0 && !loop.Memory.TryAddWrite(request.WaitingBytes, request.HasPriority))
        {
            request.Complete(new(RefuseForLackOfMemory()));
        }
        else if (turns.TryAdd(request) is var (reason, detail))
        {
            loop.Memory.Remove(request.WaitingBytes);
            request.Complete(new(new Rejected(reason, detail) { RetryAfter = RetryAfterOf(reason) }));
        }
    }

    private Rejected RefuseForLackOfMemory()
    {
        // The leader's silo may have room.
        if (Status is { Role: not RaftRole.Leader } status)
        {
            return Rejected.By(RejectionReason.NotLeader, "this replica does not lead", status.Leader?.Seat());
        }

        setup.Metrics.RequestsRefused.Add(1);
        return new(RejectionReason.Overloaded, $"the silo's memory for writes is in use (LogMemoryBytes, {setup.LogBudget.MaxBytes})")
        {
            RetryAfter = setup.Options.RetryAfter,
        };
    }
}
