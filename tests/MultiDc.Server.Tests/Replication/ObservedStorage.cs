using MultiDc.Raft;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Counts the reads of keys that begin with "k", and can hold their answers back.</summary>
internal sealed class ObservedStorage(IReplicaStorage inner) : IReplicaStorage, IReplicaState
{
    public int Gets { get; private set; }

    public Task Disk { get; set; } = Task.CompletedTask;

    public ReplicaName Replica => inner.Replica;

    public Epoch Epoch => inner.Epoch;

    public RaftRecovery Recovered => inner.Recovered;

    public IReplicaState State => this;

    public bool CanGoOnWhileWriting => true;

    public LogIndex Applied => inner.State.Applied;

    public LogIndex DurableApplied => inner.State.DurableApplied;

    public async ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        var value = await inner.State.GetAsync(key, cancellationToken);
        if (key.Span is [StateRows.EntryPrefix, (byte)'k', ..])
        {
            Gets++;
            await Disk;
        }

        return value;
    }

    public ValueTask WriteAsync(ReplicaWrite write, CancellationToken cancellationToken = default) =>
        inner.WriteAsync(write, cancellationToken);

    public ValueTask ConfirmEpochAsync(CancellationToken cancellationToken = default) => inner.ConfirmEpochAsync(cancellationToken);

    public ValueTask CompactToAsync(SnapshotMetadata to, CancellationToken cancellationToken = default) =>
        inner.CompactToAsync(to, cancellationToken);

    public ValueTask ApplyAsync(StateBatch batch, LogIndex applied, CancellationToken cancellationToken = default) =>
        inner.State.ApplyAsync(batch, applied, cancellationToken);

    public ValueTask FlushAsync(CancellationToken cancellationToken = default) => inner.State.FlushAsync(cancellationToken);

    public IReplicaStateView OpenView() => inner.State.OpenView();

    public ValueTask<IStagedSnapshot> StageAsync(SnapshotMetadata snapshot, CancellationToken cancellationToken = default) =>
        inner.State.StageAsync(snapshot, cancellationToken);

    public ValueTask DisposeAsync() => inner.DisposeAsync();
}
