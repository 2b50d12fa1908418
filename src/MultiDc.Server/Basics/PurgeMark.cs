using System.Buffers.Binary;

namespace MultiDc.Server.Basics;

/// <summary>
/// How far a purge has come, as a record of the store, so that a restart does not postpone the next one: version (1), the two indexes (8
/// each), the time in Unix milliseconds (8), little-endian. The time orders nothing: a wrong clock only moves a purge.
/// </summary>
/// <param name="Purged">A replica's log is purged up to here. Zero in the mark of the store's files.</param>
/// <param name="Noted">Where that log ended at the time. The next purge goes up to here.</param>
/// <param name="At">The time.</param>
internal readonly record struct PurgeMark(LogIndex Purged, LogIndex Noted, DateTimeOffset At)
{
    private const byte Version = 1;
    private const int Length = 25;

    /// <summary>Null if the record has another format. The period then begins again.</summary>
    public static PurgeMark? Decode(ReadOnlySpan<byte> bytes) => bytes is { Length: Length } and [Version, ..]
        ? new PurgeMark(
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[1..])),
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[9..])),
            DateTimeOffset.FromUnixTimeMilliseconds(BinaryPrimitives.ReadInt64LittleEndian(bytes[17..])))
        : null;

    /// <summary>Also true if the clock was set back, which must not postpone the purge.</summary>
    public bool IsDue(DateTimeOffset now, TimeSpan period) => now - At >= period || now < At;

    public byte[] Encode()
    {
        var bytes = new byte[Length];
        bytes[0] = Version;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(1), Purged.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(9), Noted.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(17), At.ToUnixTimeMilliseconds());
        return bytes;
    }
}
