using System.Buffers.Binary;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// The size of a shard after a committed entry: version (1), index (8), keys (8), bytes (8), little-endian. That stays true, whichever
/// release applies later entries. It is a record of the store and no row, so replicas of all releases have the same rows.
/// </summary>
internal readonly record struct SizeRecord(LogIndex Index, ShardSize Size)
{
    private const byte Version = 1;
    private const int Length = 25;

    /// <summary>Null if the record has another format. The rows are counted then.</summary>
    public static SizeRecord? Decode(ReadOnlySpan<byte> bytes) => bytes is { Length: Length } and [Version, ..]
        ? new SizeRecord(
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[1..])),
            new(BinaryPrimitives.ReadInt64LittleEndian(bytes[9..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[17..])))
        : null;

    public byte[] Encode()
    {
        var bytes = new byte[Length];
        bytes[0] = Version;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(1), Index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(9), Size.Keys);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(17), Size.Bytes);
        return bytes;
    }
}
