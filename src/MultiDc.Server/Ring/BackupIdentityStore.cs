using System.Text;

namespace MultiDc.Server.Ring;

/// <summary>Keeps the backup identity as a record in the ring's shard.</summary>
internal sealed class BackupIdentityStore(SystemShards shards) : IBackupIdentityStore
{
    private const string Key = "backup/identity";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    public async Task<string?> ReadAsync()
    {
        try
        {
            return await shards.GetRecords(Patience).GetAsync(Key) is { } record ? Encoding.UTF8.GetString(record.Span) : null;
        }
        catch (RingUnavailableException exception)
        {
            throw new IOException($"the ring is unavailable: {exception.Message}");
        }
    }

    public Task<bool> TryReplaceAsync(string? expected, string value)
    {
        var before = expected is null ? (ReadOnlyMemory<byte>?)null : Encoding.UTF8.GetBytes(expected);
        return shards.GetRecords(Patience).TryReplaceAsync(Key, before, Encoding.UTF8.GetBytes(value), unchanged: null);
    }
}
