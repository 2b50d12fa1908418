using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// The row of a shard's index trackers. It exists only while the shard has any.
/// <code>
/// 0x20 0xFF (7 times) 0xFE  version 5 (1), number of trackers (4), for each: generation (8), 1 if complete or else 0 (1), the index
/// </code>
/// The row is stored among the sessions, so that a program that does not know it stops instead of writing states without marks.
/// </summary>
internal static partial class StateRows
{
    private const byte TrackersVersion = 5;

    public static readonly ReadOnlyMemory<byte> TrackersKey = SessionKey(new(ulong.MaxValue - 1));

    public static bool IsTrackersRow(ReadOnlySpan<byte> row) => row.SequenceEqual(TrackersKey.Span);

    public static ReadOnlyMemory<byte> Encode(IReadOnlyList<IndexTracker> trackers) =>
        Written(TrackersVersion, trackers, static (writer, all) =>
        {
            writer.WriteInt32(all.Count);
            foreach (var tracker in all)
            {
                writer.WriteUInt64(tracker.Generation.Value);
                writer.WriteByte(tracker.IsComplete ? (byte)1 : (byte)0);
                KeyValueCommandCodec.WriteIndex(writer, tracker.Index);
            }
        });

    /// <param name="row">Null if the shard has no such row.</param>
    public static IndexTracker[] DecodeTrackers(ReadOnlyMemory<byte>? row)
    {
        if (row is not { } bytes)
        {
            return [];
        }

        CheckVersion(bytes.Span, 1, TrackersVersion);
        var rest = bytes[1..];
        var trackers = new IndexTracker[FieldBytes.ReadCount(ref rest)];
        for (var at = 0; at < trackers.Length; at++)
        {
            var generation = new Revision(FieldBytes.ReadUInt64(ref rest));
            var isComplete = FieldBytes.ReadByte(ref rest);
            if (isComplete > 1)
            {
                throw new FormatException($"an index tracker with the flag {isComplete}");
            }

            trackers[at] = new(KeyValueCommandCodec.ReadIndex(ref rest), generation, isComplete == 1);
        }

        return rest.IsEmpty ? trackers : throw new FormatException($"{rest.Length} bytes after the index trackers");
    }
}
