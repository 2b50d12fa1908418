using System.Buffers.Binary;
using MultiDc.Storage;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// The rows of a replica's key-value state. The number of bytes is in parentheses. Golden files ensure that the format does not change.
/// <code>
/// 0x10 key          entry: version (1), create revision (8), modify revision (8), times written (8), value
/// 0x20 session (8)  session: version (1), last sequence (8), last used at (8), outcome (1), revision of the outcome (8)
/// 0x20 0xFF..FE     index trackers, see StateRows.Trackers.cs
/// 0x30 name         guard: version (1), token (8), index of the write that raised it (8)
/// 0x40 lease (8)    lease: version (1), time to live in milliseconds (8), index of the last renewal (8), number of keys (4)
/// 0x41 lease (8) key  the key is bound to the lease: version (1)
/// 0x42              the shard's clock: version (1), milliseconds (8)
/// 0x50, 0x51        intents and decisions, see StateRows.Transactions.cs
/// 0x60              marks, see StateRows.Splits.cs
/// </code>
/// A deadline is a lease without a row of its own, see <see cref="KeyExpiry"/>.
/// Numbers are big-endian in row keys, and little-endian in rows.
/// An entry with a lease has version 2, with the lease (8) before the value. A session has version 2 if its outcome needs it: that version
/// has more outcomes, and can end with a <see cref="WriteAnswer"/>.
/// </summary>
internal static partial class StateRows
{
    /// <summary>The first byte of the row key of an entry.</summary>
    public const byte EntryPrefix = 0x10;

    private const byte Version = 1;
    private const byte SessionVersionWithAnswers = 2;
    private const byte EntryVersionWithLease = 2;
    private const byte SessionPrefix = 0x20;
    private const int EntryHeaderBytes = 25;
    private const int SessionBytes = 26;

    /// <summary>The start of the session rows.</summary>
    public static readonly ReadOnlyMemory<byte> FirstSession = new byte[] { SessionPrefix };

    /// <summary>The end of the session rows.</summary>
    public static readonly ReadOnlyMemory<byte> AfterSessions = new byte[] { SessionPrefix + 1 };

    /// <summary>The end of the entry rows.</summary>
    public static readonly ReadOnlyMemory<byte> AfterEntries = new byte[] { EntryPrefix + 1 };

    public static ReadOnlyMemory<byte> EntryKey(ReadOnlySpan<byte> key)
    {
        var row = new byte[key.Length + 1];
        row[0] = EntryPrefix;
        key.CopyTo(row.AsSpan(1));
        return row;
    }

    public static ReadOnlyMemory<byte> KeyOfEntryRow(ReadOnlyMemory<byte> row) => row[1..];

    public static ReadOnlyMemory<byte> Encode(KeyValueEntry entry) => Encode(EntryHead.Of(entry).Value, entry.Value.Span);

    public static ReadOnlyMemory<byte> Encode(EntryHead entry, ReadOnlySpan<byte> value)
    {
        var header = entry.Lease.IsNone ? EntryHeaderBytes : EntryHeaderBytes + 8;
        var row = new byte[header + value.Length];
        row[0] = entry.Lease.IsNone ? Version : EntryVersionWithLease;
        if (!entry.Lease.IsNone)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(EntryHeaderBytes), entry.Lease.Value);
        }

        BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(1), entry.CreateRevision.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(9), entry.ModifyRevision.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(17), entry.Version);
        value.CopyTo(row.AsSpan(header));
        return row;
    }

    public static KeyValueEntry DecodeEntry(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row)
    {
        var head = DecodeHead(row.Span);
        return new(key, row[^head.ValueBytes..], head.CreateRevision, head.ModifyRevision, head.Version, head.Lease);
    }

    public static EntryHead DecodeHead(ReadOnlySpan<byte> row)
    {
        var hasLease = row is [EntryVersionWithLease, ..];
        var header = hasLease ? EntryHeaderBytes + 8 : EntryHeaderBytes;
        CheckVersion(row, header, hasLease ? EntryVersionWithLease : Version);
        return new(
            new(BinaryPrimitives.ReadUInt64LittleEndian(row[1..])),
            new(BinaryPrimitives.ReadUInt64LittleEndian(row[9..])),
            BinaryPrimitives.ReadUInt64LittleEndian(row[17..]),
            hasLease ? new(BinaryPrimitives.ReadUInt64LittleEndian(row[EntryHeaderBytes..])) : default,
            row.Length - header);
    }

    /// <summary>What a row adds to the size of its shard. Only entries add something.</summary>
    public static ShardSize SizeOf(StateRow row) => row.Key.Span is [EntryPrefix, .. var key]
        ? new(1, key.Length + row.Value.Length - EntryHeaderBytes - (row.Value.Span is [EntryVersionWithLease, ..] ? 8 : 0))
        : default;

    public static ReadOnlyMemory<byte> SessionKey(SessionId session)
    {
        var row = new byte[9];
        row[0] = SessionPrefix;
        BinaryPrimitives.WriteUInt64BigEndian(row.AsSpan(1), session.Value);
        return row;
    }

    public static SessionId SessionOfRow(ReadOnlySpan<byte> row) =>
        row is [SessionPrefix, .. { Length: 8 } session] ? new(BinaryPrimitives.ReadUInt64BigEndian(session)) : throw new FormatException("no key of a session row");

    /// <param name="record">The record.</param>
    /// <param name="answer">The bytes of a <see cref="WriteAnswer"/>. Empty if there is none.</param>
    public static ReadOnlyMemory<byte> Encode(SessionRecord record, ReadOnlySpan<byte> answer = default)
    {
        var row = new byte[SessionBytes + answer.Length];
        row[0] = answer.IsEmpty && record.Outcome <= SessionOutcome.WrongShard ? Version : SessionVersionWithAnswers;
        BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(1), record.LastSequence.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(9), record.LastUsedAt.Value);
        row[17] = (byte)record.Outcome;
        BinaryPrimitives.WriteUInt64LittleEndian(row.AsSpan(18), record.OutcomeRevision.Value);
        answer.CopyTo(row.AsSpan(SessionBytes));
        return row;
    }

    public static SessionRecord DecodeSession(ReadOnlySpan<byte> row)
    {
        var hasAnswers = row is [SessionVersionWithAnswers, ..];
        CheckVersion(row, SessionBytes, hasAnswers ? SessionVersionWithAnswers : Version);
        if ((row.Length != SessionBytes && !hasAnswers)
            || row[17] > (byte)(hasAnswers ? SessionOutcome.TrackedKey : SessionOutcome.WrongShard))
        {
            throw new FormatException($"a session row of {row.Length} bytes with outcome {row[17]}");
        }

        return new(
            new(BinaryPrimitives.ReadUInt64LittleEndian(row[1..])),
            new(BinaryPrimitives.ReadUInt64LittleEndian(row[9..])),
            (SessionOutcome)row[17],
            new(BinaryPrimitives.ReadUInt64LittleEndian(row[18..])));
    }

    /// <summary>The result of the session's last write, besides its revision. Null if there is none.</summary>
    public static WriteAnswer? DecodeAnswer(ReadOnlyMemory<byte> sessionRow) => sessionRow.Length > SessionBytes ? WriteAnswer.Decode(sessionRow[SessionBytes..]) : null;

    /// <summary>The first row key after all rows with the prefix.</summary>
    public static ReadOnlyMemory<byte> AfterPrefix(ReadOnlySpan<byte> keyPrefix)
    {
        var end = keyPrefix.Length;
        while (end > 0 && keyPrefix[end - 1] == byte.MaxValue)
        {
            end--;
        }

        if (end == 0)
        {
            return AfterEntries;
        }

        var bound = EntryKey(keyPrefix[..end]).ToArray();
        bound[^1]++;
        return bound;
    }

    private static void CheckVersion(ReadOnlySpan<byte> row, int leastBytes, byte version = Version)
    {
        if (row.Length < leastBytes || row[0] != version)
        {
            throw new FormatException($"a state row of {row.Length} bytes and version {(row.IsEmpty ? 0 : row[0])}; this one reads version {version}");
        }
    }
}
