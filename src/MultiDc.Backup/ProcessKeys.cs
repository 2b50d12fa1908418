using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// Recognizes locks, claims and other keys that belong to a running process. No restore writes or deletes them: it would give one back to
/// an owner that has released it, or take one from an owner that relies on it.
/// </summary>
/// <remarks><see cref="ProcessRecords"/> knows their shapes. This class adds the data that a process holds.</remarks>
internal sealed class ProcessKeys(KeyspaceDescriptor live, KeyspaceDescriptor? inBackup = null)
{
    // Greater values are times to live, not leases that a client holds.
    private const ulong MaxGrantedLease = (1UL << 60) - 1;

    private static readonly Range ConsulSession = 20..36;

    private readonly bool isOfConsul =
        ProcessRecords.IsOfConsul(live) || (live.Purpose is null && inBackup is not null && ProcessRecords.IsOfConsul(inBackup));

    private static ReadOnlySpan<byte> ConsulMark => [0xC0, 0x4B, 0x56, 1];

    /// <summary>True if a process has written the key to keep itself running.</summary>
    public bool Contains(BackupEntry entry) =>
        ProcessRecords.Of(entry.Key.Span, entry.Value!.Value.Span, isOfConsul) is ProcessRecord.Vital or ProcessRecord.OfWork;

    /// <summary>Also true for data that a process holds with a lease or a Consul session, and for what silos say of themselves.</summary>
    public bool IsHeld(KeyValueEntry entry) =>
        IsHeld(entry.Key.Span, entry.Value.Span, entry.Lease.Value) || OrleansKey.IsKeyTypes(entry.Key.Span, entry.Value.Span);

    /// <summary>Such keys disappear in normal operation, so their absence is no loss.</summary>
    public bool WasHeld(BackupEntry entry) => IsHeld(entry.Key.Span, entry.Value!.Value.Span, entry.Lease);

    /// <summary>The entry without the Consul session that held it.</summary>
    public BackupEntry Release(BackupEntry entry)
    {
        if (!HasSession(entry.Key.Span, entry.Value!.Value.Span))
        {
            return entry;
        }

        var value = entry.Value.Value.ToArray();
        value.AsSpan(ConsulSession).Clear();
        return entry with { Value = value };
    }

    private bool IsHeld(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong lease) =>
        lease is > 0 and <= MaxGrantedLease || ProcessRecords.Of(key, value, isOfConsul) != ProcessRecord.None || HasSession(key, value);

    private bool HasSession(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => isOfConsul && key.StartsWith("kv/"u8)
        && value.StartsWith(ConsulMark) && value.Length >= ConsulSession.End.Value && value[ConsulSession].ContainsAnyExcept((byte)0);
}
