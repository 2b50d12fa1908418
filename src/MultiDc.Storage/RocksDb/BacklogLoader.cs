using Microsoft.Extensions.Logging;
using RocksDbSharp;

namespace MultiDc.Storage;

/// <summary>
/// Fills the <see cref="BacklogTable"/> at a store's start, and drops backlogs that an earlier release has outdated. An opening could not
/// do that, because nobody opens an erased replica.
/// </summary>
internal static class BacklogLoader
{
    public static async Task LoadAsync(StoreDatabase database, Committer committer, string folder, ILogger logger)
    {
        List<(uint Slot, ulong Last)> stale = [];
        var snapshot = database.TakeSnapshot();
        try
        {
            database.Read(database.Hard, StoreKeys.Backlog(0), StoreKeys.Backlog(uint.MaxValue), snapshot, (key, value) =>
            {
                if (key.Length == StoreKeys.HardKeyBytes && Load(database, StoreKeys.SlotOfHard(key), value, logger) is { } last)
                {
                    stale.Add((StoreKeys.SlotOfHard(key), last));
                }

                return true;
            });
        }
        catch (RocksDbException exception)
        {
            throw new StoreOpenException($"data folder {folder} is damaged: {exception.Message}", exception);
        }
        finally
        {
            database.Release(snapshot);
        }

        if (stale.Count > 0)
        {
            await committer.SubmitAsync(new DropCommand(stale), CancellationToken.None).ConfigureAwait(false);
            StoreLog.BacklogsDropped(logger, stale.Count, folder);
        }
    }

    /// <summary>Returns the index up to which the slot's entries must be deleted. Null if they stay.</summary>
    private static ulong? Load(StoreDatabase database, uint slot, byte[] value, ILogger logger)
    {
        ulong? logStart = null;
        try
        {
            var generation = HardRecords.Require(database, StoreKeys.Replica(slot), null, StoreRecords.DecodeReplica).Generation;
            logStart = HardRecords.Require(database, StoreKeys.LogStart(slot), null, static bytes => SnapshotMetadataCodec.Decode(bytes))
                .LastIncluded.Index.Value;
            var record = HardRecords.Decode(database.Hard, StoreKeys.Backlog(slot), null, value, BacklogBounds.Decode);
            if (!record.IsCurrent(logStart.Value, generation))
            {
                return record.Bounds.Last;
            }

            database.Backlogs.Set(slot, record.Bounds);
            return null;
        }
        catch (StoreCorruptedException exception)
        {
            StoreLog.BacklogDamaged(logger, $"slot {slot}", exception);
            return logStart;
        }
    }

    private sealed class DropCommand(List<(uint Slot, ulong Last)> stale) : StoreCommand<CommitBatch, bool>
    {
        public override bool NeedsSpace => false;

        public override void Stage(CommitBatch batch)
        {
            foreach (var (slot, last) in stale)
            {
                batch.DeleteEntries(slot, 0, last);
                batch.DeleteHard(StoreKeys.Backlog(slot));
            }
        }

        protected override bool Result() => true;
    }
}
