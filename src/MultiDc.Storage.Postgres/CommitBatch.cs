using System.Buffers;
using System.Diagnostics.CodeAnalysis;

namespace MultiDc.Storage.Postgres;

/// <summary>
/// Collects the changes of commands that are committed together in one statement. Nothing outside the batch changes before the database has
/// answered. So if the database refuses the batch, it can be dropped and made again.
/// </summary>
internal sealed class CommitBatch(ReplicaTable replicas)
{
    private readonly SortedDictionary<int, ReplicaChanges> changes = [];
    private readonly Dictionary<ReplicaName, ReplicaSlot> found = [];

    public ReplicaTable Replicas { get; } = replicas;

    /// <summary>
    /// The rows of the replicas that this batch opens, as they were before it. A damaged row has the exception that the opening throws.
    /// </summary>
    public Dictionary<ReplicaName, (ReplicaRow? Row, StoreCorruptedException? Damage)> Rows { get; } = [];

    public SortedDictionary<string, ReplicaFounding> Foundings { get; } = new(StringComparer.Ordinal);

    public SortedDictionary<string, byte[]> Records { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Records that replace existing ones. They are written after the added ones. So if a batch adds and replaces a record, the replacement
    /// always wins, and the caller that adds gets its value.
    /// </summary>
    public SortedDictionary<string, byte[]> Replacements { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// The changes of each replica, in the order of their slots, so that the batches of two silos lock rows in the same order.
    /// </summary>
    public IReadOnlyCollection<ReplicaChanges> Changes => changes.Values;

    public bool IsEmpty => changes.Count == 0 && Foundings.Count == 0 && Records.Count == 0 && Replacements.Count == 0;

    /// <summary>The epoch of the replica after this batch.</summary>
    public ulong EpochOf(ReplicaSlot slot) =>
        changes.TryGetValue(slot.Number, out var of) && of.NewEpoch is { } raised ? raised : slot.CurrentEpoch;

    /// <summary>The changes of an opening's replica, to add more to them.</summary>
    /// <exception cref="FencedException">A later opening exists, or is in this batch.</exception>
    public ReplicaChanges Of(ReplicaOpening opening)
    {
        var current = EpochOf(opening.Slot);
        if (current != opening.Epoch.Value)
        {
            throw new FencedException(opening.Slot.Name, opening.Epoch, new Epoch(current));
        }

        opening.RequireLatest();
        if (!changes.TryGetValue(opening.Slot.Number, out var of))
        {
            changes.Add(opening.Slot.Number, of = new ReplicaChanges(opening.Slot, opening.Epoch.Value, opening.Rows.Generation));
        }

        of.Begin(opening);
        return of;
    }

    /// <summary>Finds the slot of a replica that this batch opens. Returns false if the database does not know the replica.</summary>
    public bool TryFind(ReplicaName name, [NotNullWhen(true)] out ReplicaSlot? slot)
    {
        slot = null;
        if (!Rows.TryGetValue(name, out var stored))
        {
            return false;
        }

        if (stored.Damage is { } damage)
        {
            throw damage;
        }

        if (!Replicas.TryGet(name, out slot) && !found.TryGetValue(name, out slot))
        {
            found.Add(name, slot = new ReplicaSlot(stored.Row!.Slot, name, stored.Row.Epoch));
        }

        return true;
    }

    /// <summary>Raises the epoch of a replica, and returns its new opening.</summary>
    public ReplicaOpening Raise(ReplicaSlot slot)
    {
        if (!changes.TryGetValue(slot.Number, out var of))
        {
            changes.Add(slot.Number, of = new ReplicaChanges(slot, slot.CurrentEpoch, Rows[slot.Name].Row!.Generation));
        }

        of.NewEpoch = checked((of.NewEpoch ?? of.Epoch) + 1);
        return new ReplicaOpening(slot, new Epoch(of.NewEpoch.Value), of.Generation);
    }

    /// <summary>Called when the batch is durable.</summary>
    public void Adopt()
    {
        foreach (var of in changes.Values)
        {
            if (of.NewEpoch is { } raised)
            {
                of.Slot.Raise(raised);
                Replicas.Add(of.Slot);
            }

            of.Adopt();
        }
    }

    /// <summary>Called when nobody knows whether the batch is durable. Ends all openings that have written something in it.</summary>
    public void End(IOException cause)
    {
        foreach (var of in changes.Values)
        {
            of.Opening?.End(cause);
        }
    }
}

/// <summary>The changes of one replica in a batch.</summary>
internal sealed class ReplicaChanges(ReplicaSlot slot, ulong epoch, int generation)
{
    private readonly List<ReadOnlyMemory<byte>> entries = [];

    public ReplicaSlot Slot { get; } = slot;

    /// <summary>The epoch that the replica must have in the database.</summary>
    public ulong Epoch { get; } = epoch;

    public ulong? NewEpoch { get; set; }

    public int Generation { get; private set; } = generation;

    /// <summary>The opening that writes. Null if the batch only opens the replica.</summary>
    public ReplicaOpening? Opening { get; private set; }

    public ulong LogStart { get; private set; }

    public ulong LogLast { get; private set; }

    /// <summary>The entries to add. The first one has the index <see cref="FirstIndex"/>.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Entries => entries;

    public ulong FirstIndex { get; private set; }

    /// <summary>Stored entries with this index or a higher one are deleted. Null: none.</summary>
    public ulong? DeleteFrom { get; private set; }

    /// <summary>Stored entries up to and including this index are deleted. Null: none.</summary>
    public ulong? DeleteTo { get; private set; }

    public BacklogBounds Backlog { get; private set; } = BacklogBounds.Empty(EntryId.Zero);

    public bool HasBacklogRecord { get; private set; }

    public SnapshotMetadata? Start { get; private set; }

    public HardState? HardState { get; set; }

    public PostgresStagedSnapshot? Installed { get; private set; }

    public bool ChangesRecord => NewEpoch is not null || Installed is not null;

    public void Begin(ReplicaOpening opening)
    {
        if (Opening is null)
        {
            (Opening, LogStart, LogLast) = (opening, opening.LogStart, opening.LogLast);
            (Backlog, HasBacklogRecord) = (opening.Backlog, opening.HasBacklogRecord);
        }
    }

    public void Append(EncodedEntries added)
    {
        if (added.Count == 0)
        {
            return;
        }

        var first = added.FirstIndex;
        if (entries.Count > 0 && first >= FirstIndex)
        {
            // The new entries continue or replace entries of this batch.
            var kept = (int)(first - FirstIndex);
            entries.RemoveRange(kept, entries.Count - kept);
        }
        else
        {
            if (first <= LogLast)
            {
                DeleteFrom = Math.Min(DeleteFrom ?? first, first);
            }

            entries.Clear();
            FirstIndex = first;
        }

        for (var i = 0; i < added.Count; i++)
        {
            entries.Add(added.Slice(i));
        }

        LogLast = added.LastIndex;
    }

    public void Compact(SnapshotMetadata to, long bytes)
    {
        var index = to.LastIncluded.Index.Value;
        if (entries.Count > 0 && FirstIndex <= index)
        {
            // Applied entries are durable already. So this batch can contain one only if it replaces it.
            throw new RaftInvariantException("an applied entry is never replaced");
        }

        (Start, LogStart, Backlog) = (to, index, Backlog.Extend(index, bytes));
    }

    /// <summary>Keeps the entries after <paramref name="keepAfter"/>, or none. Returns true if the record must be written.</summary>
    public bool TrimBacklog(EntryId? keepAfter)
    {
        var end = Start?.LastIncluded ?? new(Opening!.LogStartTerm, new(LogStart));
        Backlog = Backlog.Trim(keepAfter is { } id && id.Index < end.Index ? id : end);
        HasBacklogRecord |= !Backlog.IsEmpty;
        if (!HasBacklogRecord && Start is not null)
        {
            DeleteTo = LogStart;
        }

        return HasBacklogRecord && Backlog != Opening!.Backlog;
    }

    public void Install(PostgresStagedSnapshot snapshot)
    {
        entries.Clear();
        (Installed, Generation, Start) = (snapshot, snapshot.Generation, snapshot.Metadata);

        // The new generation outdates the backlog's record. Its entries may be too many for this statement.
        (DeleteFrom, DeleteTo) = (HasBacklogRecord ? Math.Min(LogStart, snapshot.Index) + 1 : 0, null);
        Backlog = BacklogBounds.Empty(snapshot.Metadata.LastIncluded);
        (LogStart, LogLast) = (snapshot.Index, snapshot.Index);
    }

    public void Adopt()
    {
        if (Opening is { } opening)
        {
            (opening.LogStart, opening.LogLast) = (LogStart, LogLast);
            (opening.Backlog, opening.HasBacklogRecord) = (Backlog, HasBacklogRecord);
            opening.LogStartTerm = Start?.LastIncluded.Term ?? opening.LogStartTerm;
        }
    }
}

/// <summary>The replicas that are open in this process. Only the committer uses it.</summary>
internal sealed class ReplicaTable
{
    private readonly Dictionary<ReplicaName, ReplicaSlot> open = [];

    public bool TryGet(ReplicaName name, [NotNullWhen(true)] out ReplicaSlot? slot) => open.TryGetValue(name, out slot);

    public void Add(ReplicaSlot slot) => open.TryAdd(slot.Name, slot);

    public void Remove(ReplicaSlot slot)
    {
        if (open.TryGetValue(slot.Name, out var present) && present == slot)
        {
            open.Remove(slot.Name);
        }
    }
}

/// <summary>The row of a replica in the database.</summary>
internal sealed record ReplicaRow(int Slot, ulong Epoch, int Generation);
