using RocksDbSharp;

namespace MultiDc.Storage;

public sealed partial class StoreInspection : IStoppedStore
{
    private const int PageBytes = 1024 * 1024;

    string? IStoppedStore.Loss => loss;

    byte[]? IStoppedStore.GetRecord(string name) => HardRecords.Read(database, StoreKeys.Record(name), null, StoreRecords.DecodeRecord);

    IEnumerable<LogEntry> IStoppedStore.EntriesOf(StoredReplica replica, LogIndex after) =>
        Scan(
                database.Log, StoreKeys.Log(replica.Slot, Math.Max(after.Value, replica.StaleUpTo) + 1),
                StoreKeys.Log(replica.Slot, ulong.MaxValue), replica.Name)
            .Select(row => HardRecords.Decode(database.Log, row.Key, replica.Name, row.Value, static bytes => EntryCodec.Decode(bytes)));

    ReadOnlyMemory<byte>? IStoppedStore.GetRow(StoredReplica replica, ReadOnlyMemory<byte> key) =>
        HardRecords.Get(database, database.State, StoreKeys.Row(replica.Slot, replica.Generation, key.Span), replica.Name) is { } value
            ? value
            : (ReadOnlyMemory<byte>?)null;

    IEnumerable<StateRow> IStoppedStore.RowsOf(StoredReplica replica, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to)
    {
        var (slot, generation) = (replica.Slot, replica.Generation);
        var end = to is { } bound ? StoreKeys.Row(slot, generation, bound.Span) : StoreKeys.AfterRows(slot, generation);
        return Scan(database.State, StoreKeys.Row(slot, generation, from.Span), end, replica.Name)
            .Select(static row => new StateRow(row.Key.AsMemory(StoreKeys.StatePrefixBytes), row.Value));
    }

    // Page by page, so that no native iterator is open while the caller works.
    private IEnumerable<(byte[] Key, byte[] Value)> Scan(StoreDatabase.Family family, byte[] from, byte[] to, ReplicaName replica)
    {
        for (var bytes = PageBytes; bytes >= PageBytes;)
        {
            var page = new List<(byte[] Key, byte[] Value)>();
            var snapshot = database.TakeSnapshot();
            RocksDbException? damage = null;
            bytes = 0;
            try
            {
                database.Read(family, from, to, snapshot, (key, value) =>
                {
                    page.Add((key, value));
                    return (bytes += key.Length + value.Length) < PageBytes;
                });
            }
            catch (RocksDbException exception)
            {
                damage = exception;
            }
            finally
            {
                database.Release(snapshot);
            }

            foreach (var row in page)
            {
                yield return row;
            }

            var last = page.Count > 0 ? page[^1].Key : from;
            from = damage is null ? [.. last, 0]
                : throw HardRecords.Corrupted(family, last, replica, $"after it: {damage.Message}", damage);
        }
    }
}
