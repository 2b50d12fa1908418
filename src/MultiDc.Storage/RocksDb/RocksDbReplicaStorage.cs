namespace MultiDc.Storage;

/// <summary>One opening of one replica in a <see cref="RocksDbReplicaStore"/>.</summary>
internal sealed class RocksDbReplicaStorage(
    ReplicaOpening opening,
    RaftRecovery recovered,
    RocksDbBacklog backlog,
    Committer committer,
    StateFlusher flusher,
    StoreFailure failure,
    RocksDbReplicaState state) : IReplicaStorage
{
    private Task installing = Task.CompletedTask;
    private bool disposed;

    public ReplicaName Replica => opening.Slot.Name;

    public Epoch Epoch => opening.Epoch;

    public RaftRecovery Recovered { get; private set; } = recovered;

    public IReplicaState State { get; } = state;

    public IReplicaBacklog Backlog => backlog;

    public bool CanBeReadAnywhere => true;

    public bool CanGoOnWhileCompacting => true;

    public void ForgetRecoveredEntries() => Recovered = RecoveredLog.WithoutEntries(Recovered);

    public ValueTask WriteAsync(ReplicaWrite write, CancellationToken cancellationToken = default)
    {
        try
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            if (write.Install is null && installing.IsCompleted)
            {
                return new ValueTask(QueueAsync(write, install: null, cancellationToken));
            }

            // A snapshot needs a flush before it is queued. Later writes must wait for it.
            installing = WriteAfterAsync(installing, write, cancellationToken);
            return new ValueTask(installing);
        }
        catch (Exception exception)
        {
            return ValueTask.FromException(exception);
        }
    }

    public ValueTask ConfirmEpochAsync(CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(disposed, this);
        failure.ThrowIfFailed();
        opening.RequireLatest();
        return ValueTask.CompletedTask;
    }

    public async ValueTask CompactToAsync(SnapshotMetadata to, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(disposed, this);
        await backlog.CompactAsync(to, keepAfter: null, cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        if (disposed)
        {
            return;
        }

        disposed = true;
        opening.RecoveredLog?.Dispose();
        state.WriteAppliedIfPossible();
        try
        {
            await committer.SubmitAsync(new CloseReplicaCommand(opening), CancellationToken.None).ConfigureAwait(false);

            // Only now, because a read before the end of the opening would find older rows in RocksDB.
            state.ForgetApplied();
        }
        catch (Exception exception) when (exception is ObjectDisposedException or StoreFailedException)
        {
            // The store has ended or failed, so the replica is closed anyway.
        }
    }

    private async Task WriteAfterAsync(Task before, ReplicaWrite write, CancellationToken cancellationToken)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        RocksDbStagedSnapshot? install = null;
        if (write.Install is not null)
        {
            install = write.Install as RocksDbStagedSnapshot;
            Invariant.Require(install is not null, "what is installed was staged in this store");
            install.Seal();
            await flusher.FlushAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        await QueueAsync(write, install, cancellationToken).ConfigureAwait(false);
    }

    private Task<bool> QueueAsync(ReplicaWrite write, RocksDbStagedSnapshot? install, CancellationToken cancellationToken) =>
        committer.SubmitAsync(
            new WriteCommand(opening, write.HardState, install, new EncodedEntries(write.Entries)), cancellationToken);
}
