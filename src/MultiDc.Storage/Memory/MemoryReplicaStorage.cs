namespace MultiDc.Storage;

/// <summary>One opening of a replica on a <see cref="MemoryDisk"/>. All calls hold the disk's gate.</summary>
internal sealed class MemoryReplicaStorage : IReplicaStorage, IReplicaBacklog
{
    private readonly MemoryDisk disk;
    private readonly MemoryReplicaStore store;
    private readonly MemoryReplica replica;
    private readonly MemoryReplicaState state;
    private bool disposed;

    public MemoryReplicaStorage(MemoryDisk disk, MemoryReplicaStore store, MemoryReplica replica, Epoch epoch)
    {
        this.disk = disk;
        this.store = store;
        this.replica = replica;
        Epoch = epoch;
        var log = replica.Accepted;
        Recovered = new RaftRecovery(log.HardState, log.Start, log.Entries, new LogIndex(replica.State.Applied));
        state = new MemoryReplicaState(disk, store, replica, this);
    }

    public ReplicaName Replica => replica.Name;

    public Epoch Epoch { get; }

    public RaftRecovery Recovered { get; }

    public IReplicaBacklog Backlog => this;

    EntryId IReplicaBacklog.Start => replica.Accepted.Backlog.Start;

    long IReplicaBacklog.SizeBytes => replica.Accepted.Backlog.SizeBytes;

    public IReplicaState State => state;

    public bool CanBeReadAnywhere => store.CanBeReadAnywhere;

    public bool CanGoOnWhileWriting => store.CanBeReadAnywhere || store.CanGoOnWhileWriting;

    public bool CanGoOnWhileCompacting => CanGoOnWhileWriting;

    public ValueTask WriteAsync(ReplicaWrite write, CancellationToken cancellationToken = default)
    {
        try
        {
            // Not awaited, so that the tasks complete in the order of the calls.
            return new ValueTask(Accept(write).WaitAsync(cancellationToken));
        }
        catch (Exception exception)
        {
            return ValueTask.FromException(exception);
        }
    }

    public ValueTask ConfirmEpochAsync(CancellationToken cancellationToken = default)
    {
        lock (disk.Gate)
        {
            RequireLatest();
        }

        return ValueTask.CompletedTask;
    }

    public ValueTask<BacklogPage?> ReadAsync(LogIndex after, long maxBytes, CancellationToken cancellationToken = default)
    {
        lock (disk.Gate)
        {
            RequireLatest();
            return ValueTask.FromResult(replica.Accepted.Backlog.Read(after, maxBytes));
        }
    }

    public ValueTask CompactToAsync(SnapshotMetadata to, CancellationToken cancellationToken = default) =>
        CompactToAsync(to, to.LastIncluded.Index, cancellationToken);

    public async ValueTask CompactToAsync(SnapshotMetadata to, LogIndex keepAfter, CancellationToken cancellationToken = default)
    {
        Task durable;
        lock (disk.Gate)
        {
            RequireLatest();
            var index = to.LastIncluded.Index.Value;
            var shortens = index == replica.Accepted.StartIndex && replica.Accepted.Backlog.SizeBytes > 0;
            if ((index <= replica.Accepted.StartIndex && !shortens) || index > replica.DurableState.Applied)
            {
                return;
            }

            durable = store.AcceptLog(replica, replica.Accepted.CompactTo(to, keepAfter));
        }

        await durable.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync()
    {
        lock (disk.Gate)
        {
            disposed = true;
            store.Forget(this);
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>Called when the store closes gracefully.</summary>
    public void Close()
    {
        if (replica.Accepted.Epoch == Epoch.Value)
        {
            replica.DurableState = replica.State;
        }
    }

    private Task Accept(ReplicaWrite write)
    {
        lock (disk.Gate)
        {
            RequireLatest();
            var install = write.Install is null ? null : state.RequireInstallable(write.Install);
            if (write.HardState is not null || install is not null || write.Entries.Count > 0)
            {
                store.RequireSpace();
            }

            var log = install is null
                ? replica.Accepted
                : replica.Accepted with { Start = install.Metadata, Entries = [], Backlog = MemoryBacklog.EmptyAt(install.Metadata) };
            log = log.Append(Replica, write.Entries);
            log = log with { HardState = write.HardState ?? log.HardState };
            return store.AcceptLog(replica, log, install is null ? null : install.Adopt);
        }
    }

    /// <summary>Throws if this opening may not write any more. Called with the disk's gate held.</summary>
    public void RequireLatest()
    {
        ObjectDisposedException.ThrowIf(disposed, this);
        store.RequireUsable();
        replica.RequireLatest(Epoch);
    }
}
