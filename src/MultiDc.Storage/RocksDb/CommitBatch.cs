using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>
/// Collects the changes of commands that are committed together. Also remembers what the commands have decided so far, because later
/// commands of the batch cannot read it from the database yet.
/// </summary>
internal sealed class CommitBatch(StoreDatabase database, ReplicaTable replicas, StoreFullException? full) : IDisposable
{
    private readonly WriteBatch batch = new();
    private readonly ArrayBufferWriter<byte> scratch = new();

    public StoreDatabase Database { get; } = database;

    public ReplicaTable Replicas { get; } = replicas;

    /// <summary>The exception for commands that need space. Null if there is space.</summary>
    public StoreFullException? Full { get; } = full;

    /// <summary>The records that this batch writes.</summary>
    public Dictionary<string, byte[]> Records { get; } = [];

    /// <summary>About how many bytes of entries this batch deletes permanently.</summary>
    public long CompactedBytes { get; set; }

    public bool IsEmpty => batch.Count() == 0;

    public void PutHard(byte[] key, ReadOnlySpan<byte> value) => batch.Put(key, value, Database.Hard.Handle);

    public void DeleteHard(byte[] key) => batch.Delete(key, Database.Hard.Handle);

    public void PutHardState(uint slot, HardState hardState)
    {
        scratch.ResetWrittenCount();
        HardStateCodec.Encode(hardState, scratch);
        PutHard(StoreKeys.HardState(slot), scratch.WrittenSpan);
    }

    public void PutLogStart(uint slot, SnapshotMetadata start)
    {
        scratch.ResetWrittenCount();
        SnapshotMetadataCodec.Encode(start, scratch);
        PutHard(StoreKeys.LogStart(slot), scratch.WrittenSpan);
    }

    public void PutReplica(uint slot, ReplicaRecord replica) => PutHard(StoreKeys.Replica(slot), StoreRecords.EncodeReplica(replica));

    public void PutEntries(uint slot, EncodedEntries entries)
    {
        Span<byte> key = stackalloc byte[StoreKeys.LogKeyBytes];
        for (var i = 0; i < entries.Count; i++)
        {
            StoreKeys.WriteLog(key, slot, entries.FirstIndex + (ulong)i);
            batch.Put(key, entries[i], Database.Log.Handle);
        }
    }

    /// <summary>Deletes the entries from <paramref name="first"/> to <paramref name="last"/>, both included.</summary>
    public void DeleteEntries(uint slot, ulong first, ulong last)
    {
        var from = StoreKeys.Log(slot, first);
        var to = StoreKeys.Log(slot, checked(last + 1));
        batch.DeleteRange(from, (ulong)from.Length, to, (ulong)to.Length, Database.Log.Handle);
    }

    /// <summary>Deletes all entries of an opening, also its backlog. Called before the bounds of its log change.</summary>
    public void ClearLog(ReplicaOpening opening, EntryId start)
    {
        var first = opening.Backlog.Start.Index.Value + 1;
        if (opening.LogLast >= first)
        {
            DeleteEntries(opening.Slot.Number, first, opening.LogLast);
            CompactedBytes += opening.Backlog.SizeBytes + opening.LogBytes;
        }

        (opening.LogBytes, opening.LogStartTerm) = (0, start.Term);
        PutBacklog(opening, BacklogBounds.Empty(start));
    }

    /// <summary>Sets the bounds of a backlog. An empty one has no record.</summary>
    public void PutBacklog(ReplicaOpening opening, BacklogBounds bounds)
    {
        var slot = opening.Slot;
        opening.Backlog = bounds;
        if (!bounds.IsEmpty)
        {
            Database.Backlogs.Set(slot.Number, bounds);
            PutHard(StoreKeys.Backlog(slot.Number), StoreRecords.EncodeRecord(bounds.Encode(slot.Generation)));
        }
        else if (Database.Backlogs.Remove(slot.Number))
        {
            DeleteHard(StoreKeys.Backlog(slot.Number));
        }
    }

    /// <summary>Writes the batch. It can be read at once, and is durable after the next <see cref="StoreDatabase.SyncLog"/>.</summary>
    public void Write() => Database.WriteLogged(batch);

    /// <summary>
    /// Writes the batch, and makes it durable before anybody can read it. Batches with records need this, because records can be read at
    /// any time. Everything else is read only by an opening, after its own commit.
    /// </summary>
    public void WriteSynced() => Database.WriteSynced(batch);

    public void Dispose() => batch.Dispose();
}

/// <summary>The open replicas. Only the committer uses it.</summary>
internal sealed class ReplicaTable(uint nextSlot)
{
    private readonly Dictionary<ReplicaName, ReplicaSlot> open = [];
    private readonly List<ReplicaSlot> closed = [];
    private uint nextSlot = nextSlot;

    public bool TryGet(ReplicaName name, [NotNullWhen(true)] out ReplicaSlot? slot)
    {
        if (!open.TryGetValue(name, out slot))
        {
            return false;
        }

        if (slot.IsClosed)
        {
            // It was closed in this batch, so the database does not have its latest records yet.
            slot = slot.Successor();
            open[name] = slot;
        }

        return true;
    }

    public void Add(ReplicaSlot slot) => open.Add(slot.Name, slot);

    public void Close(ReplicaSlot slot)
    {
        slot.Close();
        closed.Add(slot);
    }

    /// <summary>
    /// Forgets closed replicas that were not opened again. Called when the database has the batch in which they were closed.
    /// </summary>
    public void ForgetClosed()
    {
        foreach (var slot in closed)
        {
            if (open.TryGetValue(slot.Name, out var current) && ReferenceEquals(current, slot))
            {
                open.Remove(slot.Name);
            }
        }

        closed.Clear();
    }

    public uint TakeSlot()
    {
        Invariant.Require(nextSlot < uint.MaxValue, "slots last");
        return nextSlot++;
    }
}
