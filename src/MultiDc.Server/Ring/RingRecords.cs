using System.Text;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Ring;

/// <inheritdoc/>
internal sealed class RingRecords(ShardRouter router, Func<IReadOnlyList<ReplicaPlace>> places, TimeSpan patience) : IRingRecords
{
    /// <summary>A key that never exists. Reading it gives only the shard's revision.</summary>
    public const string NoRecord = "none";

    private const int RecordsPerPage = KeyValueReader.MaxPageEntries;

    public async Task<ReadOnlyMemory<byte>?> GetAsync(string key) => (await ReadAsync(key)).Entry?.Value;

    /// <summary>Reads the ring linearizably. It is empty if none was written yet.</summary>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<RingSnapshot> GetRingAsync() =>
        await GetAsync(Encoding.UTF8.GetString(RingShard.Key)) is { } bytes ? RingSnapshotJson.Deserialize(bytes.Span) : RingSnapshot.Empty;

    /// <summary>Returns the revision of the ring's shard, linearizably. While it stays the same, no record changes.</summary>
    /// <exception cref="RingUnavailableException">The ring's shard does not answer now.</exception>
    public async Task<Revision> GetRevisionAsync() => (await ReadAsync(NoRecord)).Revision;

    public async Task<IReadOnlyDictionary<string, ReadOnlyMemory<byte>>> ListAsync(string prefix)
    {
        var records = new Dictionary<string, ReadOnlyMemory<byte>>();
        ScanReply page;
        ReadOnlyMemory<byte>? after = null;
        do
        {
            page = await router.ScanAsync(
                ShardId.Ring, places(), new(Encoding.UTF8.GetBytes(prefix), after, RecordsPerPage, patience), patience);
            if (page.Rejection is { } rejection)
            {
                throw new RingUnavailableException(rejection.Detail);
            }

            foreach (var entry in page.Entries)
            {
                records.Add(Encoding.UTF8.GetString(entry.Key.Span), entry.Value);
                after = entry.Key;
            }
        }
        while (page.HasMore);
        return records;
    }

    public async Task<bool> TryReplaceAsync(
        string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, IReadOnlyCollection<KeyValuePair<string, ReadOnlyMemory<byte>?>>? unchanged) =>
        await router.WriteAsync(ShardId.Ring, places(), Replace(Encoding.UTF8.GetBytes(key), expected, value, unchanged ?? []), patience) switch
        {
            AppliedBatch batch => batch.Succeeded,
            var outcome => outcome is Applied,
        };

    private async Task<ReadServed> ReadAsync(string key) =>
        await router.ReadAsync(ShardId.Ring, places(), Encoding.UTF8.GetBytes(key), patience) switch
        {
            ReadServed served => served,
            ReadRejected rejected => throw new RingUnavailableException(rejected.Detail),
            _ => throw new System.Diagnostics.UnreachableException(),
        };

    // A compare-and-set is enough if no other record must stay unchanged.
    private static WriteOperation Replace(
        byte[] key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, IReadOnlyCollection<KeyValuePair<string, ReadOnlyMemory<byte>?>> unchanged) => unchanged.Count == 0
        ? new CompareAndSetOperation(key, expected, value)
        : BatchOperation.Of([Is(key, expected), .. unchanged.Select(static record => Is(Encoding.UTF8.GetBytes(record.Key), record.Value))], [new PutOperation(key, value)]);

    private static Compare Is(byte[] key, ReadOnlyMemory<byte>? value) => value is { } bytes ? Compare.ValueEquals(key, bytes) : Compare.Absent(key);
}
