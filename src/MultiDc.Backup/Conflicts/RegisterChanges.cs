using System.IO.Hashing;
using MultiDc.Ring;

namespace MultiDc.Backup.Conflicts;

/// <summary>
/// Detects changes to registers, which have no watches. Each write and each delete raises a register's revision by one, so it is enough to
/// remember the revisions at the start.
/// </summary>
internal sealed class RegisterChanges(KeyspaceDescriptor keyspace) : IClientChanges
{
    // By the hash of each key that was ever written. Keys would need much more memory.
    private readonly Dictionary<ulong, ulong> atStart = [];

    /// <summary>Reads the revisions of the keys that the restore may write or delete.</summary>
    public async Task BeginAsync(SystemWork work, IAsyncEnumerable<ReadOnlyMemory<byte>[]> pages, CancellationToken cancellationToken)
    {
        var scan = new RegisterScan(work, keyspace);
        await foreach (var keys in pages.ConfigureAwait(false))
        {
            var reads = await scan.ReadAsync(keys, cancellationToken).ToArrayAsync(cancellationToken).ConfigureAwait(false);
            foreach (var (key, read) in keys.Zip(reads).Where(one => one.Second.Revision.Value > keyspace.FirstIndex))
            {
                atStart[XxHash3.HashToUInt64(key.Span)] = read.Revision.Value;
            }
        }
    }

    // Only the revision of the restore's own write tells.
    public bool WasDeleted(ReadOnlyMemory<byte> key) => false;

    public Task<BulkRow[]> FindRevivedAsync(BulkRow[] rows, ShardId shard, Revision revision, CancellationToken cancellationToken) =>
        Task.FromResult(Array.FindAll(rows, row => row.Present == default && revision.Value > RevisionAtStart(row.Operation.Key) + 1));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private ulong RevisionAtStart(ReadOnlyMemory<byte> key) =>
        atStart.GetValueOrDefault(XxHash3.HashToUInt64(key.Span), keyspace.FirstIndex);
}
