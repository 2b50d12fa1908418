using MultiDc.Raft;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.StateMachine;

/// <summary>Refuses a second view. PostgreSQL has few, so replicas that need two at once can wait for each other for ever.</summary>
internal sealed class OneViewState(IReplicaState state) : IReplicaState
{
    private bool hasView;

    public LogIndex Applied => state.Applied;

    public LogIndex DurableApplied => state.DurableApplied;

    public ValueTask ApplyAsync(StateBatch batch, LogIndex applied, CancellationToken cancellationToken = default) =>
        state.ApplyAsync(batch, applied, cancellationToken);

    public ValueTask FlushAsync(CancellationToken cancellationToken = default) => state.FlushAsync(cancellationToken);

    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        state.GetAsync(key, cancellationToken);

    public ValueTask<IStagedSnapshot> StageAsync(SnapshotMetadata snapshot, CancellationToken cancellationToken = default) =>
        state.StageAsync(snapshot, cancellationToken);

    public IReplicaStateView OpenView()
    {
        Assert.False(hasView, "the state machine opens a view while it holds another");
        hasView = true;
        return new View(state.OpenView(), this);
    }

    private sealed class View(IReplicaStateView view, OneViewState owner) : IReplicaStateView
    {
        public LogIndex Applied => view.Applied;

        public ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
            view.GetAsync(key, cancellationToken);

        public IAsyncEnumerable<StateRow> ScanAsync(
            ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, CancellationToken cancellationToken = default) =>
            view.ScanAsync(from, to, cancellationToken);

        public void Dispose()
        {
            owner.hasView = false;
            view.Dispose();
        }
    }
}
