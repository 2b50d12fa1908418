using System.Text;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Simulation.Indexes;

/// <summary>
/// Replays a shard's committed log one entry at a time, because replicas apply several at once and show only the result. It is never
/// reloaded, so a replica that loses something in a restart differs from it.
/// </summary>
internal sealed class ShadowShard : IReplicaState
{
    private readonly KeyspaceDescriptor group;
    private readonly KeyValueStateMachine machine;
    private readonly StateTable rows;
    private readonly Dictionary<ulong, ulong> hashes = [];

    public ShadowShard(KeyspaceDescriptor group, int number, StoredGrain[] grains)
    {
        this.group = group;
        Id = group.ShardAt(number);
        Grains = Array.FindAll(grains, grain => group.ShardOf(Encoding.UTF8.GetBytes(grain.StateKey)) == Id);
        rows = StateTable.Of([], group.FirstIndex);
        machine = new(this, group.RangeOf(number));
        Invariant.Require(machine.LoadAsync().AsTask().IsCompletedSuccessfully, "rows in memory are loaded at once");
    }

    public ShardId Id { get; }

    public StoredGrain[] Grains { get; }

    public LogIndex Applied => new(rows.Applied);

    public LogIndex DurableApplied => Applied;

    /// <summary>False for a child before it opens, and for a parent after it retires.</summary>
    public bool OwnsKeys => machine.Split.Phase != ShardPhase.Retired && (group.Ancestors.IsEmpty || machine.Split.OpenedAt > 0);

    public IndexTracker[] Trackers => [.. StateRows.DecodeTrackers(rows.Get(StateRows.TrackersKey))];

    public ShardSize Size => Enumerable.Range(0, rows.Count).Aggregate(default(ShardSize), (sum, at) => sum + StateRows.SizeOf(rows[at]));

    /// <summary>What the state machine has counted for the quota. It does not begin at zero.</summary>
    public long CountedBytes => machine.SizeChange.Bytes;

    public IEnumerable<KeyValueEntry> Entries => Enumerable.Range(0, rows.Count).Select(at => rows[at])
        .Where(static row => row.Key.Span[0] == StateRows.EntryKey([]).Span[0])
        .Select(static row => StateRows.DecodeEntry(StateRows.KeyOfEntryRow(row.Key), row.Value));

    public KeyValueEntry? Find(string key)
    {
        var bytes = Encoding.UTF8.GetBytes(key);
        return rows.Get(StateRows.EntryKey(bytes)) is { } row ? StateRows.DecodeEntry(bytes, row) : null;
    }

    public WriteResult Apply(LogEntry entry)
    {
        var applying = machine.ApplyAsync([entry]).AsTask();
        Invariant.Require(applying.IsCompletedSuccessfully, "rows in memory are changed at once");
        hashes[rows.Applied] = rows.Hash;
        return applying.Result[0].Result;
    }

    /// <summary>True if a replica has other rows than the shadow had after the same entry.</summary>
    public bool DiffersFrom(StateTable replica) => hashes.TryGetValue(replica.Applied, out var hash) && hash != replica.Hash;

    public ValueTask ApplyAsync(StateBatch batch, LogIndex applied, CancellationToken cancellationToken = default)
    {
        rows.Apply(batch, applied.Value);
        return ValueTask.CompletedTask;
    }

    public ValueTask FlushAsync(CancellationToken cancellationToken = default) => ValueTask.CompletedTask;

    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        new(rows.Get(key));

    public IReplicaStateView OpenView() => new SimulatedState.View(rows.Freeze());

    public ValueTask<IStagedSnapshot> StageAsync(SnapshotMetadata snapshot, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();
}
