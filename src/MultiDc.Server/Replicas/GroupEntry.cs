using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Replicas;

/// <summary>
/// Lets the openings of a replica into its group, one after the other. A replica that replaces another one first joins the group. Then the
/// other replicas must accept the opening. Both go on while the replica runs, and may end with a refusal.
/// </summary>
internal sealed class GroupEntry(
    ReplicaActivation activation, PeerRecords memory, GroupAdmission admission, GroupContacts contacts, HomeClaims claims,
    ReplicaRecords records, ILogger<GroupEntry> logger, ILogger<GroupJoiner> joinerLogger) : IAsyncDisposable
{
    private static readonly TimeSpan PlacementCheck = TimeSpan.FromSeconds(1);

    private readonly ReplicaAddress address = activation.Address;
    private GroupPlaces? places;
    private GroupJoiner? joiner;
    private RejoinHandshake? presenter;

    /// <summary>
    /// The latest members of the group that this replica has heard of. If all others were replaced while it was away, its own log names
    /// nobody to whom it could listen.
    /// </summary>
    public GroupConfiguration LatestConfiguration => places?.Group.Configuration ?? memory.Known.Configuration;

    /// <summary>Completes when the opening must not take part any more.</summary>
    public Task<Task<NotHere>> Refused => Task.WhenAny(presenter!.Refused, joiner!.Refused);

    /// <returns>
    /// The opening if it may take part. Otherwise the reason: <see cref="NotHere"/> or <see cref="KeyspaceDropped"/>. Null if the
    /// activation has ended.
    /// </returns>
    public async Task<OpenResult?> EnterAsync(Opened opened)
    {
        places = contacts.FindPlaces(address, opened, () => memory.Known);
        joiner = contacts.NewJoiner(
            address, opened, places, isWitness => admission.AdmitAsync(activation.Running?.Pump, address.Place, records.StoreId, isWitness),
            TakeSeat, joinerLogger);
        joiner.Start();
        var joined = await WaitAsync(opened, ReplicaPhase.Joining, joiner.Member, joiner.Refused, () => joiner.Detail);
        if (joined is not Opened)
        {
            return joined;
        }

        presenter = contacts.NewHandshake(address, opened, places, FindSuccessorAsync, logger);
        presenter.Start();

        // The group may have removed the replica, because its move was given up. Only the leader that it asks to join says so.
        return await WaitAsync(opened, ReplicaPhase.Presenting, presenter.Accepted, Refused.Unwrap(), () => presenter.Detail);
    }

    /// <summary>Ends what goes on for the present opening. Another one may enter afterwards.</summary>
    public async ValueTask DisposeAsync()
    {
        await (presenter?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (joiner?.DisposeAsync() ?? ValueTask.CompletedTask);
        (presenter, joiner, places) = (null, null, null);
    }

    /// <summary>Presents the opening to another replica, which has opened its store again and does not know this opening yet.</summary>
    public void PresentTo(ReplicaPlace other) => presenter?.PresentTo(other);

    /// <inheritdoc cref="RejoinHandshake.EndPause"/>
    public void EndPause(ReplicaPlace other) => presenter?.EndPause(other);

    /// <summary>Presents the opening to all again. They tell whether this replica is still a member.</summary>
    public void PresentToAll() => presenter?.PresentToAll();

    /// <summary>
    /// Presents the opening to members that have taken over a seat. While this replica was presented to the seat, an earlier member may
    /// have had it. The later one does not listen before it knows this opening.
    /// </summary>
    public void PresentToLaterMembers()
    {
        foreach (var other in memory.Others.Where(other => !other.Replica.IsSeat() && memory.Known.Configuration.Contains(other.Id)))
        {
            PresentTo(other.Replica.Place);
        }
    }

    private async Task<OpenResult?> WaitAsync(
        Opened opened, ReplicaPhase phase, Task accepted, Task<NotHere> refused, Func<string> describe)
    {
        while (!accepted.IsCompleted && !refused.IsCompleted)
        {
            activation.Enter(phase, describe());
            await Task.WhenAny(accepted, refused, activation.PauseAsync(PlacementCheck));
            activation.Closing.ThrowIfCancellationRequested();
            if (!accepted.IsCompleted && (activation.IsDropped || await activation.StepAsideIfMovedAsync()))
            {
                return activation.IsDropped ? activation.Drop : null;
            }
        }

        return refused.IsCompleted ? await refused : opened;
    }

    // The group does not know the replica as a member. If nobody has replaced it, it must join again.
    private async Task<NotHere?> FindSuccessorAsync()
    {
        var successor = await claims.FindSuccessorAsync(address);
        if (successor is null)
        {
            joiner?.AskAgain();
        }

        return successor;
    }

    // From now on callers of the seat reach this replica.
    private void TakeSeat()
    {
        presenter?.TakeSeat();
        activation.TellPlace();
    }
}
