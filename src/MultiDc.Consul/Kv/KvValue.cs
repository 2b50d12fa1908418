using System.Buffers.Binary;

namespace MultiDc.Consul.Kv;

/// <summary>
/// A value with what Consul keeps beside it. Without flags and lock it is stored as it is, so native clients can share the key. Otherwise:
/// <code>
/// C0 4B 56, version (1), flags (8, little-endian), lock index (8), session (16, big-endian; zero: none), the value
/// </code>
/// No text begins so, because C0 is not UTF-8.
/// </summary>
/// <param name="Bytes">The value.</param>
/// <param name="Flags">A number of the client's.</param>
/// <param name="LockIndex">How often a session has locked the key.</param>
/// <param name="Session">The session that holds the key. Null if none does.</param>
internal sealed record KvValue(ReadOnlyMemory<byte> Bytes, ulong Flags = 0, ulong LockIndex = 0, Guid? Session = null)
{
    public const int MaxBytes = 512 * 1024;

    private const int HeadBytes = 36;

    private static ReadOnlySpan<byte> Mark => [0xC0, 0x4B, 0x56, 1];

    public static KvValue Decode(ReadOnlyMemory<byte> stored)
    {
        var head = stored.Span;
        if (head.Length < HeadBytes || !head.StartsWith(Mark))
        {
            return new(stored);
        }

        var session = new Guid(head[20..HeadBytes], bigEndian: true);
        return new(
            stored[HeadBytes..], BinaryPrimitives.ReadUInt64LittleEndian(head[4..]), BinaryPrimitives.ReadUInt64LittleEndian(head[12..]),
            session == Guid.Empty ? null : session);
    }

    public ReadOnlyMemory<byte> Encode()
    {
        if (Flags == 0 && LockIndex == 0 && Session is null && !Bytes.Span.StartsWith(Mark[..^1]))
        {
            return Bytes;
        }

        var stored = new byte[HeadBytes + Bytes.Length];
        Mark.CopyTo(stored);
        BinaryPrimitives.WriteUInt64LittleEndian(stored.AsSpan(4), Flags);
        BinaryPrimitives.WriteUInt64LittleEndian(stored.AsSpan(12), LockIndex);
        Session.GetValueOrDefault().TryWriteBytes(stored.AsSpan(20), bigEndian: true, out _);
        Bytes.CopyTo(stored.AsMemory(HeadBytes));
        return stored;
    }

    public bool IsSameAs(KvValue other) =>
        (Flags, LockIndex, Session) == (other.Flags, other.LockIndex, other.Session) && Bytes.Span.SequenceEqual(other.Bytes.Span);
}

/// <summary>A key as Consul shows it.</summary>
internal sealed record KvEntry(string Key, KvValue Value, ulong CreateIndex, ulong ModifyIndex)
{
    /// <summary>Stands for the revision of a transaction until it is committed.</summary>
    public const ulong Pending = ulong.MaxValue;

    public static KvEntry Of(string storedKey, KeyValueEntry entry) =>
        new(storedKey[StoredKeys.Kv.Length..], KvValue.Decode(entry.Value), entry.CreateRevision.Value, entry.ModifyRevision.Value);

    public KvEntry CommittedAt(ulong revision) => this with
    {
        CreateIndex = CreateIndex == Pending ? revision : CreateIndex,
        ModifyIndex = ModifyIndex == Pending ? revision : ModifyIndex,
    };
}
