using Microsoft.Extensions.Logging;

namespace MultiDc.Storage.Postgres;

/// <summary>One opening of one replica in a <see cref="PostgresReplicaStore"/>.</summary>
internal sealed class PostgresReplicaStorage(
    ReplicaOpening opening,
    RaftRecovery recovered,
    PostgresBacklog backlog,
    Committer committer,
    StateFlusher flusher,
    RowReader reader,
    StoreFailure failure,
    ILogger logger,
    PostgresReplicaState state) : IReplicaStorage
{
    private Task installing = Task.CompletedTask;
    private bool disposed;

    public ReplicaName Replica => opening.Slot.Name;

    public Epoch Epoch => opening.Epoch;

    public RaftRecovery Recovered { get; private set; } = recovered;

    public IReplicaState State => state;

    public IReplicaBacklog Backlog => backlog;

    // The committer has its own thread and connection.
    public bool CanGoOnWhileWriting => true;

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

    public async ValueTask ConfirmEpochAsync(CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(disposed, this);
        failure.ThrowIfFailed();
        opening.RequireLatest();
        await reader.ConfirmAsync(opening, cancellationToken).ConfigureAwait(false);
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
        try
        {
            if (opening.Rows.IsDirty && opening.Slot.CurrentEpoch == Epoch.Value && !failure.HasFailed)
            {
                await flusher.FlushAsync(opening).ConfigureAwait(false);
            }
        }
        catch (Exception exception) when (exception is IOException or FencedException or ObjectDisposedException)
        {
            PostgresLog.NotFlushed(logger, Replica, exception);
        }

        flusher.Forget(opening);
        try
        {
            await committer.SubmitAsync(new CloseReplicaCommand(opening), CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is ObjectDisposedException or IOException)
        {
            // The replica is closed anyway, or the store has ended.
        }
    }

    private async Task WriteAfterAsync(Task before, ReplicaWrite write, CancellationToken cancellationToken)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        PostgresStagedSnapshot? install = null;
        if (write.Install is not null)
        {
            install = write.Install as PostgresStagedSnapshot;
            Invariant.Require(install is not null, "what is installed was staged in this store");
            install.Seal();
            install.RequireInstallable();

            // Rows of the old state must not be written after the new one. The flush also makes open views take their snapshots before.
            await flusher.FlushAsync(opening).WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        await QueueAsync(write, install, cancellationToken).ConfigureAwait(false);
        backlog.Sweep();
    }

    private Task<bool> QueueAsync(ReplicaWrite write, PostgresStagedSnapshot? install, CancellationToken cancellationToken) =>
        committer.SubmitAsync(new WriteCommand(opening, write.HardState, install, new EncodedEntries(write.Entries)), cancellationToken);
}
