using Microsoft.Extensions.Logging;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>The backlog of one opening in a <see cref="RocksDbReplicaStore"/>.</summary>
internal sealed class RocksDbBacklog(
    ReplicaOpening opening, StoreDatabase database, Committer committer, DiskReaders readers, ILogger logger)
    : StoredBacklog(opening.Slot.Name, logger)
{
    protected override BacklogBounds Bounds => opening.Backlog;

    private ReplicaName Replica => opening.Slot.Name;

    public override Task CompactAsync(SnapshotMetadata to, EntryId? keepAfter, CancellationToken cancellationToken)
    {
        RequireSameTerm(to.LastIncluded);
        return committer.SubmitAsync(new CompactCommand(opening, to, keepAfter), cancellationToken);
    }

    protected override void RequireLatest() => opening.RequireLatest();

    protected override Task ConfirmLatestAsync(CancellationToken cancellationToken)
    {
        RequireLatest();
        return Task.CompletedTask;
    }

    protected override async Task<List<byte[]>> ReadStoredAsync(ulong first, ulong last, long maxBytes, CancellationToken cancellationToken)
    {
        // With a full queue the readers use the calling thread, which must not be a pump's.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            return await readers.ReadAsync(() => database.ReadBacklog(opening.Slot.Number, first, last, maxBytes))
                .WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (RocksDbException exception)
        {
            throw new StoreCorruptedException(Replica, KeyOf(first), $"from it on: {exception.Message}", exception);
        }
    }

    protected override string KeyOf(ulong index) => StoreKeys.Describe(database.Log.Name, StoreKeys.Log(opening.Slot.Number, index));

    /// <summary>
    /// The next recovery starts from this id. If its term were not that of the entry, Log Matching (§3.5) would be violated.
    /// </summary>
    private void RequireSameTerm(EntryId id)
    {
        if (id.Index.Value <= opening.LogStart || id.Index.Value > opening.DurableApplied)
        {
            return;
        }

        var key = StoreKeys.Log(opening.Slot.Number, id.Index.Value);
        var stored = HardRecords.Get(database, database.Log, key, Replica) is { } bytes
            ? HardRecords.Decode(database.Log, key, Replica, bytes, value => EntryCodec.Decode(value))
            : throw HardRecords.Corrupted(database.Log, key, Replica, "it is missing");
        Invariant.Require(stored.Id == id, "the log is compacted to an entry it holds");
    }
}
