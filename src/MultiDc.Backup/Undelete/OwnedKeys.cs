using MultiDc.Ring;

namespace MultiDc.Backup.Undelete;

/// <summary>
/// Recognizes locks, claims and other keys that belong to a running process. They disappear in normal operation, so restoring one would
/// give it back to an owner that has released it.
/// </summary>
/// <remarks>The shapes are stored formats: see KeyExpiry, <see cref="OrleansKey"/>, and Consul's LAYOUT.md.</remarks>
internal static class OwnedKeys
{
    // Greater values are times to live, not leases that a client holds.
    private const ulong MaxGrantedLease = (1UL << 60) - 1;

    private static readonly Range ConsulSession = 20..36;

    private static ReadOnlySpan<byte> ConsulMark => [0xC0, 0x4B, 0x56, 1];

    public static bool Contains(BackupEntry entry, KeyspacePurpose? purpose)
    {
        var key = entry.Key.Span;
        var value = entry.Value!.Value.Span;
        if (entry.Lease is > 0 and <= MaxGrantedLease || HeldLocks.IsPlace(key))
        {
            return true;
        }

        return purpose switch
        {
            KeyspacePurpose.Membership => true,
            KeyspacePurpose.Consul => IsOfConsul(key, value),
            KeyspacePurpose.Application => OrleansKey.Of(key, value).Kind == OrleansKeyKind.Owned,
            _ => IsOfConsul(key, value) || OrleansKey.Of(key, value).Kind == OrleansKeyKind.Owned,
        };
    }

    private static bool IsOfConsul(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (key.StartsWith("session/"u8) || key.StartsWith("lock/"u8))
        {
            return value.StartsWith("{\"format\":1,"u8);
        }

        return key.StartsWith("kv/"u8) && value.StartsWith(ConsulMark) && value.Length >= ConsulSession.End.Value
            && value[ConsulSession].ContainsAnyExcept((byte)0);
    }
}
