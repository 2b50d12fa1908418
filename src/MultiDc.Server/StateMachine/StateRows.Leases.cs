using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using MultiDc.Access;

namespace MultiDc.Server.StateMachine;

/// <summary>A lease in the state. The state does not contain when it expires, because that depends on clocks.</summary>
/// <param name="TtlMilliseconds">The time to live after each renewal.</param>
/// <param name="RenewedAt">The log index of its last renewal, or of its grant.</param>
/// <param name="Keys">The number of keys that are bound to it.</param>
/// <param name="Owner">The user to whom it was granted. Null if rights were not checked then.</param>
internal readonly record struct LeaseRecord(ulong TtlMilliseconds, LogIndex RenewedAt, int Keys, string? Owner = null)
{
    public TimeSpan Ttl => TimeSpan.FromMilliseconds(TtlMilliseconds);

    /// <summary>True if it has expired, but a transaction has held one of its keys. It cannot be renewed.</summary>
    public bool IsOverdue => TtlMilliseconds == 0;
}

/// <summary>The rows of leases, and of the keys that are bound to them.</summary>
internal static partial class StateRows
{
    private const byte LeasePrefix = 0x40;
    private const byte LeaseKeyPrefix = 0x41;
    private const int LeaseBytes = 21;
    private const int LeaseKeyHeaderBytes = 9;

    // The name of the owner follows the other fields.
    private const byte OwnedLeaseVersion = 2;

    /// <summary>The start of the lease rows.</summary>
    public static readonly ReadOnlyMemory<byte> FirstLease = new byte[] { LeasePrefix };

    /// <summary>The end of the lease rows.</summary>
    public static readonly ReadOnlyMemory<byte> AfterLeases = new byte[] { LeasePrefix + 1 };

    /// <summary>The value of a row that binds a key.</summary>
    public static readonly ReadOnlyMemory<byte> Bound = new byte[] { Version };

    public static ReadOnlyMemory<byte> LeaseKey(LeaseId lease) => WithLease(LeasePrefix, lease, default);

    public static bool IsLeaseRow(ReadOnlySpan<byte> row) => row is [LeasePrefix, ..];

    public static LeaseId LeaseOfRow(ReadOnlySpan<byte> row) =>
        row is [LeasePrefix, .. { Length: 8 } lease] ? new(BinaryPrimitives.ReadUInt64BigEndian(lease)) : throw new FormatException("no key of a lease row");

    /// <summary>The row that binds the key to the lease. With an empty key: the start of the lease's rows.</summary>
    public static ReadOnlyMemory<byte> BoundKey(LeaseId lease, ReadOnlySpan<byte> key) => WithLease(LeaseKeyPrefix, lease, key);

    /// <summary>The end of the rows that bind keys to the lease.</summary>
    public static ReadOnlyMemory<byte> AfterBoundKeys(LeaseId lease) => WithLease(LeaseKeyPrefix, new(lease.Value + 1), default);

    public static bool IsBoundKeyRow(ReadOnlySpan<byte> row) => row is [LeaseKeyPrefix, ..];

    public static (LeaseId Lease, ReadOnlyMemory<byte> Key) BoundKeyOfRow(ReadOnlyMemory<byte> row) => row.Length > LeaseKeyHeaderBytes
        ? (new(BinaryPrimitives.ReadUInt64BigEndian(row.Span[1..])), row[LeaseKeyHeaderBytes..])
        : throw new FormatException("no key of a row of a bound key");

    public static void CheckBound(ReadOnlySpan<byte> row) => CheckVersion(row, 1);

    public static ReadOnlyMemory<byte> Encode(LeaseRecord record)
    {
        var row = new byte[LeaseBytes + Encoding.UTF8.GetByteCount(record.Owner ?? "")];
        row[0] = record.Owner is null ? Version : OwnedLeaseVersion;
        Encoding.UTF8.GetBytes(record.Owner, row.AsSpan(LeaseBytes));
        BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(1), record.TtlMilliseconds);
        BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(9), record.RenewedAt.Value);
        BinaryPrimitives.WriteInt32LittleEndian(row.AsSpan(17), record.Keys);
        return row;
    }

    public static LeaseRecord DecodeLease(ReadOnlySpan<byte> row)
    {
        var isOwned = row is [OwnedLeaseVersion, ..];
        CheckVersion(row, LeaseBytes, isOwned ? OwnedLeaseVersion : Version);
        var owner = isOwned ? DecodeOwner(row[LeaseBytes..]) : null;
        var ttl = isOwned || row.Length == LeaseBytes ? BinaryPrimitives.ReadUInt64LittleEndian(row[1..]) : ulong.MaxValue;
        return ttl <= Grains.LeaseLimits.MaxTtl.TotalMilliseconds
            ? new(ttl, new(BinaryPrimitives.ReadUInt64LittleEndian(row[9..])), BinaryPrimitives.ReadInt32LittleEndian(row[17..]), owner)
            : throw new FormatException($"a lease row of {row.Length} bytes that lives {ttl} ms");
    }

    public static string DecodeOwner(ReadOnlySpan<byte> name) => name.Length is > 0 and <= AccessRole.MaxUserBytes && Utf8.IsValid(name)
        ? Encoding.UTF8.GetString(name)
        : throw new FormatException($"{name.Length} bytes that are no name of a lease's owner");

    private static byte[] WithLease(byte prefix, LeaseId lease, ReadOnlySpan<byte> key)
    {
        var row = new byte[LeaseKeyHeaderBytes + key.Length];
        row[0] = prefix;
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(1), lease.Value);
        key.CopyTo(row.AsSpan(LeaseKeyHeaderBytes));
        return row;
    }
}
