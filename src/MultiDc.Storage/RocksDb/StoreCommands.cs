namespace MultiDc.Storage;

/// <summary>
/// Raises the epoch of a replica, and creates the replica first if it is new. The result is null if the store does not know the replica,
/// and <paramref name="founding"/> is null.
/// </summary>
internal sealed class OpenReplicaCommand(ReplicaName name, ReplicaFounding? founding, AppliedRowsBudget budget)
    : StoreCommand<CommitBatch, ReplicaOpening?>
{
    private const uint FirstGeneration = 1;

    private ReplicaOpening? opening;

    // On a full disk a replica can still be opened and read. Only a new one is refused, in Found.
    public override bool NeedsSpace => false;

    public override void Stage(CommitBatch batch)
    {
        if (!batch.Replicas.TryGet(name, out var slot) && (slot = Load(batch) ?? Found(batch)) is null)
        {
            return;
        }

        var epoch = checked(slot.CurrentEpoch + 1);
        batch.PutReplica(slot.Number, new ReplicaRecord(epoch, slot.Generation));
        slot.Raise(epoch);
        opening = new ReplicaOpening(slot, new Epoch(epoch), budget) { Generation = slot.Generation };
    }

    protected override ReplicaOpening? Result() => opening;

    private ReplicaSlot? Load(CommitBatch batch)
    {
        var key = StoreKeys.Name(name);
        if (HardRecords.Read(batch.Database, key, name, StoreRecords.DecodeSlot) is not { } number)
        {
            return null;
        }

        var record = HardRecords.Require(batch.Database, StoreKeys.Replica(number), name, StoreRecords.DecodeReplica);
        var slot = new ReplicaSlot(number, name, record.Epoch, record.Generation);
        batch.Replicas.Add(slot);
        return slot;
    }

    private ReplicaSlot? Found(CommitBatch batch)
    {
        if (founding is null)
        {
            return null;
        }

        if (batch.Full is { } full)
        {
            throw full;
        }

        var slot = new ReplicaSlot(batch.Replicas.TakeSlot(), name, epoch: 0, FirstGeneration);
        batch.PutHard(StoreKeys.Name(name), StoreRecords.EncodeSlot(slot.Number));
        batch.PutLogStart(slot.Number, new SnapshotMetadata(EntryId.Zero, founding.Configuration));
        batch.PutHardState(slot.Number, default);
        batch.Replicas.Add(slot);
        return slot;
    }
}

/// <summary>Closes a replica, unless a later opening exists.</summary>
internal sealed class CloseReplicaCommand(ReplicaOpening opening) : StoreCommand<CommitBatch, bool>
{
    public override bool NeedsSpace => false;

    public override void Stage(CommitBatch batch)
    {
        if (opening.Slot.CurrentEpoch == opening.Epoch.Value)
        {
            batch.Replicas.Close(opening.Slot);
        }
    }

    protected override bool Result() => true;
}

/// <summary>
/// Empties the log of a replica, and makes a generation without rows its state, in the same batch. Then the replica has applied nothing,
/// like a new one. The result is the last generation whose rows can be dropped.
/// </summary>
internal sealed class EraseReplicaCommand(ReplicaOpening opening, RaftRecovery recovered) : StoreCommand<CommitBatch, uint>
{
    private uint last;

    public override bool NeedsSpace => false;

    public override void Stage(CommitBatch batch)
    {
        opening.RequireLatest();
        var slot = opening.Slot;
        (last, slot.Generation) = (opening.NextGeneration - 1, opening.NextGeneration);
        batch.PutReplica(slot.Number, new ReplicaRecord(opening.Epoch.Value, slot.Generation));
        batch.PutHardState(slot.Number, recovered.HardState with { Commit = default });
        batch.PutLogStart(slot.Number, new SnapshotMetadata(EntryId.Zero, recovered.Snapshot.Configuration));
        batch.ClearLog(opening, EntryId.Zero);
        (opening.LogStart, opening.LogLast) = (0, 0);
    }

    protected override uint Result() => last;
}

/// <summary>
/// Moves the start of the log, if the entries before it are durably applied. Those after <paramref name="keepAfter"/> stay as the backlog.
/// Null keeps none.
/// </summary>
internal sealed class CompactCommand(ReplicaOpening opening, SnapshotMetadata to, EntryId? keepAfter) : StoreCommand<CommitBatch, bool>
{
    public override bool NeedsSpace => false;

    public override void Stage(CommitBatch batch)
    {
        opening.RequireLatest();
        var (index, all) = (to.LastIncluded.Index.Value, opening.Backlog);
        if (index > opening.LogStart && index <= opening.DurableApplied)
        {
            Invariant.Require(index <= opening.LogLast, "what is applied is in the log");
            batch.PutLogStart(opening.Slot.Number, to);
            all = all.Extend(index, opening.TakeLogBytes(index - opening.LogStart));
            (opening.LogStart, opening.LogStartTerm) = (index, to.LastIncluded.Term);
        }

        var kept = all.Trim(keepAfter is { } id && id.Index.Value < all.Last ? id : new(opening.LogStartTerm, new(all.Last)));
        if (kept != all)
        {
            batch.DeleteEntries(opening.Slot.Number, all.Start.Index.Value + 1, kept.Start.Index.Value);
            batch.CompactedBytes += all.SizeBytes - kept.SizeBytes;
        }

        if (kept != opening.Backlog)
        {
            batch.PutBacklog(opening, kept);
        }
    }

    protected override bool Result() => true;
}

/// <summary>Adds a record, unless its key has one. The result is the value that the key has then.</summary>
internal sealed class AddRecordCommand(string key, byte[] value) : StoreCommand<CommitBatch, byte[]>
{
    private byte[] held = value;

    /// <summary>It is small, and a replica must be marked before its space can be freed.</summary>
    public override bool NeedsSpace => false;

    public override void Stage(CommitBatch batch)
    {
        if (batch.Records.TryGetValue(key, out var added))
        {
            held = added;
        }
        else if (HardRecords.Read(batch.Database, StoreKeys.Record(key), null, StoreRecords.DecodeRecord) is { } stored)
        {
            held = stored;
        }
        else
        {
            batch.PutHard(StoreKeys.Record(key), StoreRecords.EncodeRecord(held));
            batch.Records.Add(key, held);
        }
    }

    protected override byte[] Result() => held;
}

/// <summary>Writes a record, and replaces an existing one.</summary>
internal sealed class PutRecordCommand(string key, byte[] value) : StoreCommand<CommitBatch, bool>
{
    public override bool NeedsSpace => true;

    public override void Stage(CommitBatch batch)
    {
        batch.PutHard(StoreKeys.Record(key), StoreRecords.EncodeRecord(value));
        batch.Records[key] = value;
    }

    protected override bool Result() => true;
}
