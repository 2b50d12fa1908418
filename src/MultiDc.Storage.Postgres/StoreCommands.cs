namespace MultiDc.Storage.Postgres;

/// <summary>
/// Writes one <see cref="ReplicaWrite"/>, if the entries join the log, and no later opening exists. The statement checks the epoch again in
/// the database.
/// </summary>
internal sealed class WriteCommand(
    ReplicaOpening opening, HardState? hardState, PostgresStagedSnapshot? install, EncodedEntries entries) : StoreCommand<CommitBatch, bool>
{
    public override bool NeedsSpace => hardState is not null || install is not null || entries.Count > 0;

    public override int SizeBytes => entries.SizeBytes + 64;

    public override void Stage(CommitBatch batch)
    {
        var changes = batch.Of(opening);
        var (start, last) = install is null ? (changes.LogStart, changes.LogLast) : (install.Index, install.Index);
        install?.RequireInstallable();
        entries.RequireJoins(opening.Slot.Name, start, last);
        if (install is not null)
        {
            changes.Install(install);
        }

        changes.Append(entries);
        changes.HardState = hardState ?? changes.HardState;
    }

    public override void Fail(Exception exception)
    {
        entries.Dispose();
        base.Fail(exception);
    }

    protected override bool Result()
    {
        entries.Dispose();
        install?.Adopt();
        return true;
    }
}

/// <summary>
/// Moves the start of the log, if the entries before it are durably applied. Those after <paramref name="keepAfter"/> stay as the backlog.
/// Null keeps none.
/// </summary>
internal sealed class CompactCommand(ReplicaOpening opening, SnapshotMetadata to, long bytes, EntryId? keepAfter)
    : StoreCommand<CommitBatch, bool>
{
    public override bool NeedsSpace => false;

    public override void Stage(CommitBatch batch)
    {
        var changes = batch.Of(opening);
        var index = to.LastIncluded.Index.Value;
        if (index > changes.LogStart && index <= opening.Rows.DurableApplied)
        {
            Invariant.Require(index <= changes.LogLast, "what is applied is in the log");
            changes.Compact(to, bytes);
        }

        if (changes.TrimBacklog(keepAfter))
        {
            batch.Replacements[$"{PostgresBacklog.RecordPrefix}{opening.Slot.Number}"] = changes.Backlog.Encode((uint)changes.Generation);
        }
    }

    protected override bool Result() => true;
}

/// <summary>
/// Raises the epoch of a replica, and creates the replica first if it is new. The result is null if the database does not know the replica,
/// and <paramref name="founding"/> is null.
/// </summary>
internal sealed class OpenReplicaCommand(ReplicaName name, ReplicaFounding? founding) : StoreCommand<CommitBatch, ReplicaOpening?>
{
    private ReplicaOpening? opening;

    public ReplicaName Name { get; } = name;

    /// <summary>Whether the current batch creates the replica. Then the next one must open it.</summary>
    public bool Founds { get; private set; }

    // If the database can still raise the epoch without space, the replica can be opened and read.
    public override bool NeedsSpace => Founds;

    public override void Stage(CommitBatch batch)
    {
        (opening, Founds) = (null, false);
        if (!batch.TryFind(Name, out var slot))
        {
            Founds = founding is not null;
            if (founding is not null)
            {
                batch.Foundings.TryAdd(Name.Value, founding);
            }

            return;
        }

        opening = batch.Raise(slot);
    }

    protected override ReplicaOpening? Result() => opening;
}

/// <summary>Closes a replica in this process, unless a later opening exists.</summary>
internal sealed class CloseReplicaCommand(ReplicaOpening opening) : StoreCommand<CommitBatch, bool>
{
    public override bool NeedsSpace => false;

    public override void Stage(CommitBatch batch)
    {
        if (batch.EpochOf(opening.Slot) == opening.Epoch.Value)
        {
            opening.Slot.Close();
            batch.Replicas.Remove(opening.Slot);
        }
    }

    protected override bool Result() => true;
}

/// <summary>Adds a record, unless its key has one. The result is the value that the key has then.</summary>
internal sealed class AddRecordCommand(string key, byte[] value) : StoreCommand<CommitBatch, byte[]>
{
    public string Key { get; } = key;

    /// <summary>The value in the database. Set when the batch is durable.</summary>
    public byte[]? Held { get; set; }

    public override bool NeedsSpace => true;

    public override void Stage(CommitBatch batch) => batch.Records.TryAdd(Key, value);

    protected override byte[] Result() => Held!;
}

/// <summary>Writes a record, and replaces an existing one.</summary>
internal sealed class PutRecordCommand(string key, byte[] value) : StoreCommand<CommitBatch, bool>
{
    public override bool NeedsSpace => true;

    public override void Stage(CommitBatch batch) => batch.Replacements[key] = value;

    protected override bool Result() => true;
}
