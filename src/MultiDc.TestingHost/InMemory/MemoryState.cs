using MultiDc.Raft;
using MultiDc.Storage;

namespace MultiDc.TestingHost.InMemory;

/// <summary>The rows of a shard, without a log. Every call completes before it returns. A view is a copy, which costs nothing.</summary>
internal sealed class MemoryState(MemoryRows rows) : IReplicaState, IReplicaStateView
{
    public LogIndex Applied => new(rows.Applied);

    public LogIndex DurableApplied => Applied;

    public ValueTask ApplyAsync(StateBatch batch, LogIndex applied, CancellationToken cancellationToken = default)
    {
        rows = rows.Apply(batch, applied.Value);
        return ValueTask.CompletedTask;
    }

    public ValueTask FlushAsync(CancellationToken cancellationToken = default) => ValueTask.CompletedTask;

    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        ValueTask.FromResult(rows.Get(key));

    public IReplicaStateView OpenView() => new MemoryState(rows);

    public IAsyncEnumerable<StateRow> ScanAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, CancellationToken cancellationToken = default) =>
        rows.Range(from, to).ToAsyncEnumerable();

    public IAsyncEnumerable<StateRow> ScanBackwardsAsync(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to, CancellationToken cancellationToken = default) =>
        rows.RangeBackwards(from, to).ToAsyncEnumerable();

    public ValueTask<IStagedSnapshot> StageAsync(SnapshotMetadata snapshot, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("a shard in memory has no other replica that could send a snapshot");

    public void Dispose()
    {
    }
}
