using System.Buffers.Binary;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// The rows of splits.
/// <code>
/// 0x20 0xFF (8 times)  the state: version 4 (1), phase (1), split (8), attempt (8), round (4), position, opened at (8)
/// 0x60 round (4) row   the row has changed in the round: version (1)
/// </code>
/// The state is stored among the sessions, so that a program that does not know it stops instead of serving a sealed or closed shard.
/// </summary>
internal static partial class StateRows
{
    private const byte SplitMarkPrefix = 0x60;
    private const int SplitMarkHeaderBytes = 5;
    private const byte SplitVersion = 4;

    public static readonly ReadOnlyMemory<byte> SplitKey = SessionKey(new(ulong.MaxValue));

    /// <summary>True for the rows that children get. Sessions and transactions end with the parent.</summary>
    public static bool IsCopied(ReadOnlySpan<byte> row) =>
        row[0] is EntryPrefix or (>= GuardPrefix and <= ClockPrefix) || IsTrackersRow(row);

    /// <summary>The key whose shard has the row. Null: all children get it.</summary>
    public static ReadOnlyMemory<byte>? OwnerOf(ReadOnlyMemory<byte> row) => row.Span[0] == EntryPrefix ? KeyOfEntryRow(row)
        : IsBoundKeyRow(row.Span) ? BoundKeyOfRow(row).Key : default(ReadOnlyMemory<byte>?);

    public static bool IsSplitMark(ReadOnlySpan<byte> row) => row.Length > SplitMarkHeaderBytes && row[0] == SplitMarkPrefix;

    public static ReadOnlyMemory<byte> SplitMarkKey(int round, ReadOnlySpan<byte> row)
    {
        byte[] mark = [SplitMarkPrefix, 0, 0, 0, 0, .. row];
        BinaryPrimitives.WriteInt32BigEndian(mark.AsSpan(1), round);
        return mark;
    }

    public static CopyPosition PositionOfMark(ReadOnlyMemory<byte> mark) =>
        new(BinaryPrimitives.ReadInt32BigEndian(mark.Span[1..]), mark[SplitMarkHeaderBytes..]);

    public static ReadOnlyMemory<byte> Encode(SplitState split) => Written(SplitVersion, split, static (writer, state) =>
    {
        writer.WriteByte((byte)state.Phase);
        writer.WriteUInt64(state.Split);
        writer.WriteUInt64(state.Attempt);
        writer.WriteInt32(state.Round);
        KeyValueCommandCodec.WritePosition(writer, state.Position);
        writer.WriteUInt64(state.OpenedAt);
    });

    public static SplitState DecodeSplit(ReadOnlyMemory<byte> row)
    {
        CheckVersion(row.Span, 1, SplitVersion);
        var rest = row[1..];
        SplitState state = new(
            (ShardPhase)FieldBytes.ReadByte(ref rest), FieldBytes.ReadUInt64(ref rest), FieldBytes.ReadUInt64(ref rest),
            FieldBytes.ReadInt32(ref rest), KeyValueCommandCodec.ReadPosition(ref rest), FieldBytes.ReadUInt64(ref rest));
        return rest.IsEmpty && Enum.IsDefined(state.Phase) ? state : throw new FormatException("the row of a split is not readable");
    }
}
