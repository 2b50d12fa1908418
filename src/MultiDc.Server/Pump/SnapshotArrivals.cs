using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// The snapshots that come to a replica (dissertation §5). Chunks are taken in their order, and a complete snapshot is installed
/// immediately. Only the pump's own turns use this class.
/// </summary>
/// <param name="setup">What the pump works with.</param>
/// <param name="node">The node.</param>
/// <param name="inbox">Gets the chunks that waited for others.</param>
/// <param name="install">Gives the node a snapshot whose state is staged, and carries out what it wants.</param>
internal sealed class SnapshotArrivals(ReplicaPumpSetup setup, RaftNode node, ReplicaInbox inbox, Func<SnapshotRequest, ValueTask> install)
{
    // Far longer than any sender repeats a chunk.
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromHours(1);

    private readonly IReplicaState state = setup.Storage.State;
    private readonly SnapshotReceiver receiver = new(setup.Storage.State);
    private readonly List<ChunkArrival> early = [];
    private EntryId? withoutState;
    private long begunAt;
    private long takenAt;
    private volatile ArrivedPart? arrived;
    private volatile bool hasStagedRows;
    private IStagedSnapshot? staged;
    private (EntryId Of, RecentChanges? Changes) recent;

    /// <summary>How much has arrived of the snapshot that is on its way. Null: none is. Any thread may ask.</summary>
    public ArrivedPart? Arrived => arrived;

    /// <summary>True if the store may have rows of a snapshot that is not installed. Any thread may ask.</summary>
    public bool HasStagedRows => hasStagedRows;

    /// <inheritdoc cref="SnapshotReceiver.Size"/>
    public ShardSize Size => receiver.Size;

    /// <summary>The changes that came with the snapshot that is being installed. Null: none.</summary>
    public RecentChanges? ChangesOf(SnapshotMetadata snapshot) => recent.Of == snapshot.LastIncluded ? recent.Changes : null;

    /// <summary>
    /// Only a witness gets a snapshot without a state. The configuration in the snapshot may lack a new witness, because the entry that
    /// adds it may not be applied yet. Such a replica has no state to lose: either it holds nothing yet, or it was a witness before it
    /// was removed.
    /// </summary>
    public bool TakesWithoutState(SnapshotRequest request, GroupConfiguration configuration, LogIndex last)
    {
        if (request.Snapshot.Configuration.Contains(node.Id))
        {
            return request.Snapshot.Configuration.IsWitness(node.Id);
        }

        return configuration.IsWitness(node.Id) || (configuration.Voters.IsEmpty && last == default);
    }

    public void DropWithoutState() =>
        setup.Metrics.MessagesDropped.Add(1, new KeyValuePair<string, object?>("reason", "snapshot_without_state"));

    /// <summary>Checks again on the pump's turn. False if entries have come that the snapshot would erase.</summary>
    public bool TakeWithoutState(SnapshotRequest request)
    {
        if (!TakesWithoutState(request, node.Configuration, node.LastEntry.Index))
        {
            DropWithoutState();
            return false;
        }

        withoutState = request.Snapshot.LastIncluded;
        return true;
    }

    /// <summary>Returns the state of the snapshot that the node installs.</summary>
    public async ValueTask<IStagedSnapshot> TakeStagedAsync(SnapshotMetadata wanted)
    {
        hasStagedRows = false;
        if (wanted.Configuration.IsWitness(node.Id) || wanted.LastIncluded == withoutState)
        {
            return await state.StageAsync(wanted);
        }

        Invariant.Require(staged?.Metadata.LastIncluded == wanted.LastIncluded, "the node installs the snapshot that was staged last (§5)");
        var taken = staged;
        staged = null;
        return taken;
    }

    /// <summary>Drops the rows of a snapshot that has stopped arriving, or was not needed. They may have been deleted since.</summary>
    public async ValueTask<bool> DropAbandonedAsync()
    {
        if (!hasStagedRows || setup.Time.GetElapsedTime(takenAt) < AbandonedAfter)
        {
            return false;
        }

        hasStagedRows = false;
        arrived = null;
        receiver.Forget();

        // The store drops what is staged when another snapshot begins.
        await state.StageAsync(node.SnapshotAt(node.Applied));
        return true;
    }

    /// <summary>Takes a chunk, or keeps it until those before it have come.</summary>
    public async ValueTask TakeAsync(ChunkArrival arrival)
    {
        if (IsEarly(arrival) && early.Count < setup.Options.SnapshotWindowChunks)
        {
            early.Add(arrival);
            return;
        }

        arrival.Answer(await TakeAsync(arrival.Snapshot, arrival.Chunk));

        // Each on a turn of its own, so that the pump can hear the leader in between.
        foreach (var next in early.Where(waiting => !IsEarly(waiting)).ToArray())
        {
            early.Remove(next);
            if (!inbox.TryAddRequest(next))
            {
                next.Answer(new(false, next.Chunk.Number));
            }
        }
    }

    /// <summary>
    /// Refuses the chunks of a former leader, except those of the snapshot that is being put together. The new one sends another snapshot,
    /// or the missing part of the log.
    /// </summary>
    public void RefuseThoseOfFormerLeader()
    {
        for (var i = early.Count - 1; i >= 0; i--)
        {
            if (IsOutdated(early[i].Snapshot))
            {
                early[i].Answer(new(false));
                early.RemoveAt(i);
            }
        }
    }

    public void AbandonAll(PumpStop stop) => early.ForEach(chunk => chunk.Abandon(stop));

    private bool IsOutdated(SnapshotRequest request) =>
        request.Term < node.Term && !(setup.Options.FinishSnapshots && receiver.Knows(request));

    private bool IsEarly(ChunkArrival arrival) => !IsOutdated(arrival.Snapshot) && receiver.IsEarly(arrival.Snapshot, arrival.Chunk);

    private async ValueTask<SnapshotChunkReply> TakeAsync(SnapshotRequest request, SnapshotChunk chunk)
    {
        if (IsOutdated(request) || request.To != node.Id)
        {
            return new(false);
        }

        if (chunk is { MayWait: true, Number: 0 } && FindOther(request) is { } other)
        {
            return new(false, 0) { Awaited = other.Snapshot.LastIncluded.Index.Value, ArrivedBytes = receiver.Bytes };
        }

        var (reply, complete) = await receiver.TakeAsync(request, chunk);
        hasStagedRows |= complete is not null || receiver.UnderWay is not null;
        takenAt = reply.Accepted ? setup.Time.GetTimestamp() : takenAt;
        begunAt = receiver.Bytes >= arrived?.Bytes ? begunAt : setup.Time.GetTimestamp();
        arrived = complete is null && receiver.Bytes > 0 ? new(receiver.Bytes, setup.Time.GetElapsedTime(begunAt)) : null;
        if (complete is not null)
        {
            // Immediately: the next request may be the first chunk of another snapshot, which erases what is staged.
            staged = complete;
            recent = (request.Snapshot.LastIncluded, chunk.Changes);
            await install(request);
            recent = default;
            staged = null;
        }

        return reply;
    }

    // The snapshot that another replica still sends, although it no longer leads.
    private SnapshotRequest? FindOther(SnapshotRequest request) =>
        setup.Options.FinishSnapshots && receiver.UnderWay is { } other && other.From != request.From && other.Term < request.Term
        && setup.Time.GetElapsedTime(takenAt) < 2 * setup.Options.SnapshotChunkTimeout
            ? other
            : null;
}
