namespace MultiDc.Backup;

/// <summary>A key as it was at a revision of its shard.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value. Null if the key was deleted, which only a <see cref="ChangeLog"/> remembers.</param>
/// <param name="Revision">The revision of the key's last change.</param>
/// <param name="Lease">The lease that the key is bound to. 0: none.</param>
internal readonly record struct BackupEntry(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value, ulong Revision, ulong Lease)
{
    public static BackupEntry Of(KeyValueEntry entry) => new(entry.Key, entry.Value, entry.ModifyRevision.Value, entry.Lease.Value);
}
