using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>
/// Recognizes locks, claims and other keys that belong to a running process. No restore writes or deletes them: it would give one back to
/// an owner that has released it, or take one from an owner that relies on it.
/// </summary>
/// <remarks>The shapes are stored formats: see KeyExpiry, <see cref="OrleansKey"/>, and Consul's LAYOUT.md.</remarks>
internal sealed class ProcessKeys(KeyspaceDescriptor live, KeyspaceDescriptor? inBackup = null)
{
    // Greater values are times to live, not leases that a client holds.
    private const ulong MaxGrantedLease = (1UL << 60) - 1;

    private static readonly Range ConsulSession = 20..36;

    // Applications also call their keys "session/ID", so only the keyspace tells.
    private readonly bool isOfConsul = (live.Purpose ?? inBackup?.Purpose) is { } purpose
        ? purpose == KeyspacePurpose.Consul
        : live.Name == "consul" || inBackup?.Name == "consul";

    private static ReadOnlySpan<byte> ConsulMark => [0xC0, 0x4B, 0x56, 1];

    /// <summary>True if a process has written the key to keep itself running.</summary>
    public bool Contains(BackupEntry entry) => Contains(entry.Key.Span, entry.Value!.Value.Span);

    /// <summary>Also true for data that a process holds with a lease or a Consul session, and for what silos say of themselves.</summary>
    public bool IsHeld(KeyValueEntry entry) =>
        IsHeld(entry.Key.Span, entry.Value.Span, entry.Lease.Value) || OrleansKey.DescribesClasses(entry.Key.Span, entry.Value.Span);

    /// <summary>Such keys disappear in normal operation, so their absence is no loss.</summary>
    public bool WasHeld(BackupEntry entry) =>
        HeldLocks.IsPlace(entry.Key.Span) || IsHeld(entry.Key.Span, entry.Value!.Value.Span, entry.Lease);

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
        lease is > 0 and <= MaxGrantedLease || (lease != 0 && HeldLocks.IsPlace(key)) || Contains(key, value) || HasSession(key, value);

    private bool Contains(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (!isOfConsul)
        {
            return OrleansKey.Of(key, value).Kind == OrleansKeyKind.OfProcess;
        }

        var isRecord = (key.StartsWith("session/"u8) || key.StartsWith("lock/"u8)) && value.StartsWith("{\"format\":1,"u8);
        return isRecord || (key.StartsWith("delay/"u8) && value.IsEmpty);
    }

    private bool HasSession(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => isOfConsul && key.StartsWith("kv/"u8)
        && value.StartsWith(ConsulMark) && value.Length >= ConsulSession.End.Value && value[ConsulSession].ContainsAnyExcept((byte)0);
}
