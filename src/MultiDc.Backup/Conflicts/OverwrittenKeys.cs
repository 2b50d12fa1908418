using System.Collections.Concurrent;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup.Conflicts;

/// <summary>Finds and reports the keys that clients write or delete while an overwriting restore runs. The backup wins.</summary>
internal sealed class OverwrittenKeys(SystemWork work, KeyspaceDescriptor keyspace, IClientChanges changes) : IBulkConflicts
{
    private readonly NamedKeys named = new(work, keyspace);

    // The registers that an unanswered attempt has written. The revision of their next attempt would look like a client's change.
    private readonly ConcurrentDictionary<WriteOperation, Revision> firstWrittenAt = new(ReferenceEqualityComparer.Instance);

    public long Count => named.Count;

    public void AddWritten(ReadOnlyMemory<byte> key) => named.Add(key, "was written during the restore, which overwrites that change");

    public void AddDeleted(ReadOnlyMemory<byte> key) => named.Add(key, "was deleted during the restore, which brings it back");

    public async Task<bool> MayOverwriteAsync(BulkRow[] rows, CancellationToken cancellationToken)
    {
        var reads = await new RegisterScan(work, keyspace).ReadAsync(rows.Select(static row => row.Operation.Key), cancellationToken)
            .ToArrayAsync(cancellationToken).ConfigureAwait(false);
        foreach (var (row, read) in rows.Zip(reads))
        {
            if (read.Entry is { } entry)
            {
                if (entry.ModifyRevision != row.Present && !RestoreWrites.IsResultOf(row.Operation, entry))
                {
                    AddWritten(entry.Key);
                }
                else if (keyspace.HasRegisters)
                {
                    firstWrittenAt.TryAdd(row.Operation, entry.ModifyRevision);
                }
            }
            else if (keyspace.HasRegisters && row.Present != default && row.Operation is not DeleteOperation)
            {
                // A key of a Raft shard may have expired instead, so ConfirmAsync asks the watch about it.
                AddDeleted(row.Operation.Key);
            }
        }

        return true;
    }

    public Task<BulkRow[]> SelectRetriesAsync(BulkRow[] rows, ShardId shard, CancellationToken cancellationToken) => Task.FromResult(rows);

    public async Task ConfirmAsync(BulkRow[] rows, ShardId shard, Revision revision, CancellationToken cancellationToken)
    {
        var writtenAt = firstWrittenAt.TryRemove(rows[0].Operation, out var first) ? first : revision;
        foreach (var row in await changes.FindRevivedAsync(rows, shard, writtenAt, cancellationToken).ConfigureAwait(false))
        {
            AddDeleted(row.Operation.Key);
        }
    }
}
