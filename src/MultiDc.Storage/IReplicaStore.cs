namespace MultiDc.Storage;

/// <summary>
/// The durable store of one silo. It owns the physical store, and the committer that all replicas of the silo share. Every implementation
/// passes the conformance suite in MultiDc.Testing.
/// </summary>
public interface IReplicaStore : IAsyncDisposable
{
    /// <summary>The identity of this store. It is created with the store, lost with it, and never used again.</summary>
    StoreIdentity Identity { get; }

    /// <summary>Shows whether the store acknowledges writes.</summary>
    StoreHealth Health { get; }

    /// <summary>The free disk space above the store's reserve, as last measured. It may be negative. Default: null, unknown.</summary>
    long? SpareBytes => null;

    /// <summary>Measures the work in the background. Any thread may call it. Default: none.</summary>
    StoreLoad MeasureLoad() => StoreLoad.None;

    /// <summary>
    /// Opens a replica, or creates it from <paramref name="founding"/>, and fences every earlier opening. The epoch is raised durably
    /// before this returns. From then on a write through an earlier opening fails with <see cref="FencedException"/>.
    /// </summary>
    /// <param name="replica">Which replica.</param>
    /// <param name="founding">How to create the replica if the store does not know it. Null: do not create it.</param>
    /// <param name="cancellationToken">Cancels the wait. The epoch may be raised anyway.</param>
    /// <returns>The opening. Null if the store does not know the replica and <paramref name="founding"/> is null.</returns>
    /// <exception cref="FencedException">An even later opening began before this one had read what is durable.</exception>
    /// <exception cref="StoreCorruptedException">A record of the replica is damaged. Only its epoch was changed.</exception>
    /// <exception cref="StoreFullException">The replica is new, and there is no space for it.</exception>
    ValueTask<IReplicaStorage?> OpenAsync(ReplicaName replica, ReplicaFounding? founding, CancellationToken cancellationToken = default);

    /// <summary>The names of all replicas that the store knows, including erased ones, in no order.</summary>
    /// <param name="cancellationToken">Gives up.</param>
    ValueTask<IReadOnlyList<ReplicaName>> ListReplicasAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a small durable record that belongs to no log or state. Such records keep what must be remembered before a replica is founded.
    /// </summary>
    /// <param name="key">Its name; at most 512 bytes in UTF-8.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <returns>The value. Null if there is none.</returns>
    ValueTask<ReadOnlyMemory<byte>?> GetRecordAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Writes such a record, unless the key already has one. Durable when this returns.</summary>
    /// <param name="key">Its name; at most 512 bytes in UTF-8.</param>
    /// <param name="value">Its value; at most 4 KiB.</param>
    /// <param name="cancellationToken">Cancels the wait. The record may be written anyway.</param>
    /// <returns>The value that the key has now: <paramref name="value"/>, or an earlier one.</returns>
    ValueTask<ReadOnlyMemory<byte>> AddRecordAsync(string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>
    /// Writes such a record, and replaces an existing one. Durable when this returns. Puts and adds of a key take effect in the order of
    /// the calls.
    /// </summary>
    /// <param name="key">Its name; at most 512 bytes in UTF-8.</param>
    /// <param name="value">Its value; at most 4 KiB.</param>
    /// <param name="cancellationToken">Cancels the wait. The record may be written anyway.</param>
    ValueTask PutRecordAsync(string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>
    /// Removes the log entries that were compacted or erased before this call from the store's files. Default: does nothing, which suits a
    /// store that has no files of its own.
    /// </summary>
    /// <param name="cancellationToken">Gives up.</param>
    Task PurgeLogsAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <summary>
    /// Like <see cref="PurgeLogsAsync"/>, and also for deleted or replaced rows. It can take as long as a rewrite of all rows.
    /// </summary>
    /// <param name="cancellationToken">Gives up.</param>
    Task PurgeAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <summary>
    /// Permanently removes the log and the rows of a replica, and fences its openings. Its name, epoch and hard state stay, so that no old
    /// opening can be taken for a newer one. Durable when this returns; a crash before that leaves everything or nothing. The space becomes
    /// free soon afterwards. Does nothing if the store does not know the replica.
    /// </summary>
    /// <param name="replica">Which replica.</param>
    /// <param name="cancellationToken">Cancels the wait. The replica may be erased anyway.</param>
    /// <exception cref="FencedException">A later opening began meanwhile.</exception>
    async ValueTask EraseAsync(ReplicaName replica, CancellationToken cancellationToken = default)
    {
        if (await OpenAsync(replica, null, cancellationToken).ConfigureAwait(false) is not { } storage)
        {
            return;
        }

        await using (storage.ConfigureAwait(false))
        {
            var recovered = storage.Recovered;
            var last = recovered.Entries.Count > 0 ? recovered.Entries[^1].Id : recovered.Snapshot.LastIncluded;
            if (last.Index.Value > 0)
            {
                // Replace everything that was applied or logged by an empty state.
                var end = new SnapshotMetadata(last, recovered.Snapshot.Configuration);
                var nothing = await storage.State.StageAsync(end, cancellationToken).ConfigureAwait(false);
                await storage.WriteAsync(new() { Install = nothing }, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}

/// <summary>
/// A store whose writers may commit on their own threads. If a thread of the store commits, each write costs two thread switches, and few
/// writes share a commit. Writers that commit when they have no other work commit everything that they have written so far together.
/// </summary>
public interface IWriterCommits
{
    /// <summary>
    /// Returns true if the current thread calls <see cref="CommitWaiting"/> until it returns false, before it sleeps. Then the store need
    /// not wake another thread for the writes of this one. Set once, before the first write. Default: always false.
    /// </summary>
    Func<bool> CommitsHere { get; set; }

    /// <summary>
    /// Commits all waiting writes in one batch, unless another thread is committing. That one checks again afterwards. Takes as long as the
    /// disk does.
    /// </summary>
    /// <returns>True if a batch was committed here. Then check again.</returns>
    bool CommitWaiting();
}

/// <summary>
/// One opening of one replica. Calls are not concurrent, except reads of <see cref="State"/> through views, and what
/// <see cref="CanBeReadAnywhere"/> allows.
/// </summary>
public interface IReplicaStorage : IAsyncDisposable
{
    /// <summary>Which replica.</summary>
    ReplicaName Replica { get; }

    /// <summary>This opening's epoch: greater than that of every earlier opening of the replica.</summary>
    Epoch Epoch { get; }

    /// <summary>What was durable when it was opened. If memory is short, the opening compacts the log first.</summary>
    RaftRecovery Recovered { get; }

    /// <summary>
    /// Lets the store free the entries of <see cref="Recovered"/>, because the caller has taken them over. Afterwards only its hard state,
    /// its last entry and its latest configuration may be used. Default: nothing is freed.
    /// </summary>
    void ForgetRecoveredEntries()
    {
    }

    /// <summary>
    /// The only durable write. It is atomic, and calls take effect in their order. The store commits the waiting calls of all replicas
    /// together. Completes only when durable. <see cref="StoreFullException"/> means that nothing was written, and the opening continues.
    /// Every other exception ends the opening.
    /// </summary>
    ValueTask WriteAsync(ReplicaWrite write, CancellationToken cancellationToken = default);

    /// <summary>
    /// Confirms that no later opening exists <em>now</em>; otherwise throws <see cref="FencedException"/>. Only after this may a replica
    /// count itself in the quorum of a read or a lease, and the call must begin after the request has arrived.
    /// </summary>
    ValueTask ConfirmEpochAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Lets the store drop log entries up to and including <paramref name="to"/>. They may still exist after a crash. The store compacts
    /// nothing beyond <see cref="IReplicaState.DurableApplied"/>.
    /// </summary>
    /// <param name="to">The metadata from which a recovery will start.</param>
    /// <param name="cancellationToken">Gives up.</param>
    ValueTask CompactToAsync(SnapshotMetadata to, CancellationToken cancellationToken = default);

    /// <summary>Compacted entries that stay for others. Default: null, so a replica that lacks them gets a snapshot.</summary>
    IReplicaBacklog? Backlog => null;

    /// <summary>The state machine's rows.</summary>
    IReplicaState State { get; }

    /// <summary>
    /// True if <see cref="ConfirmEpochAsync"/>, and <see cref="IReplicaState.GetAsync"/> and <see cref="IReplicaState.OpenView"/> of
    /// <see cref="State"/>, can be called at any time, on any thread, and ask no other process. A read during the installation of a
    /// snapshot may see a mixture of both states. Default: false.
    /// </summary>
    bool CanBeReadAnywhere => false;

    /// <summary>
    /// True if all other methods can be called while <see cref="WriteAsync"/> writes entries without a snapshot. Only a second
    /// <see cref="WriteAsync"/> must wait. So a leader can send heartbeats, however slow the store is. Such a store also gets several
    /// calls of <see cref="IReplicaState.GetAsync"/> at once, beside other calls. Default: the same as <see cref="CanBeReadAnywhere"/>.
    /// </summary>
    bool CanGoOnWhileWriting => CanBeReadAnywhere;

    /// <summary>
    /// True if all other methods can be called during <see cref="CompactToAsync"/>, except for another compaction and the installation of
    /// a snapshot. Default: false.
    /// </summary>
    bool CanGoOnWhileCompacting => false;
}

/// <summary>The rows of one replica's state machine: ordered, larger than memory. One writer.</summary>
public interface IReplicaState
{
    /// <summary>The index of the last applied entry.</summary>
    LogIndex Applied { get; }

    /// <summary>The applied index that would survive a crash now. The log after it must be kept.</summary>
    LogIndex DurableApplied { get; }

    /// <summary>
    /// Writes rows and the new applied index in one atomic write. It need not be durable: after a crash the log is applied again from
    /// <see cref="DurableApplied"/>. An index that is not greater than <see cref="Applied"/> violates an invariant.
    /// </summary>
    ValueTask ApplyAsync(StateBatch batch, LogIndex applied, CancellationToken cancellationToken = default);

    /// <summary>Makes everything that is applied so far durable, and raises <see cref="DurableApplied"/>.</summary>
    ValueTask FlushAsync(CancellationToken cancellationToken = default);

    /// <summary>The value of a row. Null if it does not exist.</summary>
    ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default);

    /// <summary>True if recent reads had to wait for the disk, so that <see cref="ReadAheadAsync"/> pays. Default: false.</summary>
    bool ReadsFromDisk => false;

    /// <summary>
    /// Brings rows into memory, so that <see cref="GetAsync"/> will probably not wait for them. Can be called at any time, on any thread.
    /// Never fails. Default: does nothing.
    /// </summary>
    /// <param name="keys">The rows that will be read soon, the most urgent one first. They are enumerated before this returns.</param>
    /// <param name="maxBytes">The rest is left out when about so much was read.</param>
    Task ReadAheadAsync(IEnumerable<ReadOnlyMemory<byte>> keys, long maxBytes) => Task.CompletedTask;

    /// <summary>
    /// Like <see cref="ReadAheadAsync"/>, for the rows that entries will read when they are applied. The store may keep the results, so
    /// that it need not look the rows up again. Default: calls <see cref="ReadAheadAsync"/>.
    /// </summary>
    /// <param name="keys">The rows. They are enumerated before this returns, and their bytes must not change.</param>
    /// <param name="maxBytes">The rest is left out when about so much was read.</param>
    /// <param name="until">The last of these entries.</param>
    Task FetchAsync(IEnumerable<ReadOnlyMemory<byte>> keys, long maxBytes, LogIndex until) => ReadAheadAsync(keys, maxBytes);

    /// <summary>A consistent view of all rows at one applied index, for scans and snapshots. The writer can continue meanwhile.</summary>
    IReplicaStateView OpenView();

    /// <summary>
    /// Begins to store a received snapshot beside the live rows. Any earlier one that was not installed is dropped.
    /// <see cref="ReplicaWrite.Install"/> makes it the state, atomically with the new start of the log.
    /// </summary>
    ValueTask<IStagedSnapshot> StageAsync(SnapshotMetadata snapshot, CancellationToken cancellationToken = default);
}

/// <summary>A frozen view of a replica's rows.</summary>
public interface IReplicaStateView : IDisposable
{
    /// <summary>The applied index of this view.</summary>
    LogIndex Applied { get; }

    /// <summary>The value of a row. Null if it does not exist.</summary>
    ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default);

    /// <summary>
    /// Rows from <paramref name="from"/> (inclusive) to <paramref name="to"/> (exclusive; null: to the end), in key order.
    /// </summary>
    IAsyncEnumerable<StateRow> ScanAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, CancellationToken cancellationToken = default);

    /// <summary>
    /// The rows of <see cref="ScanAsync"/>, for a caller that reads very many once. They should not push others out of the store's cache.
    /// </summary>
    IAsyncEnumerable<StateRow> ScanUncachedAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, CancellationToken cancellationToken = default) =>
        ScanAsync(from, to, cancellationToken);

    /// <summary>
    /// The rows of <see cref="ScanAsync"/>, the last one first. Default: reads all of them, and keeps them in memory meanwhile.
    /// </summary>
    IAsyncEnumerable<StateRow> ScanBackwardsAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, CancellationToken cancellationToken = default) =>
        ScanAsync(from, to, cancellationToken).Reverse();

    /// <summary>
    /// The rows of <see cref="ScanAsync"/> or <see cref="ScanBackwardsAsync"/>, for a caller that stops after <paramref name="maxRows"/> of
    /// them, or a few more. The number is only a hint: the store goes on if the caller does.
    /// </summary>
    IAsyncEnumerable<StateRow> ScanFirstAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, bool isBackwards, int maxRows,
        CancellationToken cancellationToken = default) =>
        isBackwards ? ScanBackwardsAsync(from, to, cancellationToken) : ScanAsync(from, to, cancellationToken);
}

/// <summary>A snapshot that is being received.</summary>
public interface IStagedSnapshot
{
    /// <summary>The metadata of the snapshot.</summary>
    SnapshotMetadata Metadata { get; }

    /// <summary>Adds rows. Keys must ascend over all calls.</summary>
    ValueTask AddAsync(IReadOnlyList<StateRow> rows, CancellationToken cancellationToken = default);
}

/// <summary>One row of a state machine.</summary>
/// <param name="Key">Its key; rows are ordered by key bytes.</param>
/// <param name="Value">Its value.</param>
public readonly record struct StateRow(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value);

/// <summary>
/// Changes of rows that are applied together. If a key is changed twice, the later change counts. The store keeps the arrays of keys and
/// values, so they must not be modified afterwards. When the changes are applied, the caller can use the list again.
/// </summary>
public sealed class StateBatch
{
    /// <summary>Keys with their new values; null deletes the row.</summary>
    public List<(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value)> Changes { get; } = [];

    /// <summary>About how many bytes the changes remove from rows. It tells the store when to free disk space.</summary>
    public long FreedBytes { get; set; }

    /// <summary>Rows of the changes that were absent before this batch, and will soon be deleted. A store may ignore this.</summary>
    public List<ReadOnlyMemory<byte>> ShortLived { get; } = [];
}

/// <summary>Everything that one <see cref="Ready"/> needs to be durable.</summary>
public sealed record ReplicaWrite
{
    /// <summary>Term, vote and commit hint.</summary>
    public HardState? HardState { get; init; }

    /// <summary>Replaces the log and the state by a received snapshot, in the same atomic write.</summary>
    public IStagedSnapshot? Install { get; init; }

    /// <summary>
    /// Contiguous entries. They replace all stored entries from the index of the first one. This index must be at most one past the end of
    /// the stored log (after <see cref="Install"/>), otherwise the write fails with <see cref="LogGapException"/>.
    /// </summary>
    public IReadOnlyList<LogEntry> Entries { get; init; } = [];
}

/// <summary>The beginning of a replica: an empty log, and this configuration, which all founding members know.</summary>
/// <param name="Configuration">The founding voters.</param>
public sealed record ReplicaFounding(GroupConfiguration Configuration);
