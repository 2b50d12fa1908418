using System.Buffers;
using System.Text;
using System.Text.Unicode;
using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>The indexes in commands and in the row of trackers.</summary>
internal static partial class KeyValueCommandCodec
{
    public static void WriteIndex(ArrayBufferWriter<byte> writer, TrackedIndex index)
    {
        WriteKeyPart(writer, index.IndexPrefix);
        WriteKeyPart(writer, index.StatePrefix);
        WriteKeyPart(writer, index.StateSuffix);
    }

    public static TrackedIndex ReadIndex(ref ReadOnlyMemory<byte> rest)
    {
        var index = ReadUnchecked(ref rest);
        return TrackedIndex.DescribeProblem(index) is { } problem ? throw new FormatException(problem) : index;
    }

    private static TrackedIndex ReadUnchecked(ref ReadOnlyMemory<byte> rest) =>
        new(ReadKeyPart(ref rest), ReadKeyPart(ref rest), ReadKeyPart(ref rest));

    private static void WriteKeyPart(ArrayBufferWriter<byte> writer, string text)
    {
        var length = Encoding.UTF8.GetByteCount(text);
        writer.WriteInt32(length);
        writer.Advance(Encoding.UTF8.GetBytes(text, writer.GetSpan(length)));
    }

    private static int LengthOf(TrackedIndex index) =>
        (3 * Length) + Encoding.UTF8.GetByteCount(index.IndexPrefix) + Encoding.UTF8.GetByteCount(index.StatePrefix)
        + Encoding.UTF8.GetByteCount(index.StateSuffix);

    private static string ReadKeyPart(ref ReadOnlyMemory<byte> rest)
    {
        var bytes = FieldBytes.ReadPresentBytes(ref rest, "a prefix of an index").Span;
        return Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : throw new FormatException("a prefix of an index is not UTF-8");
    }

    private static void WriteIndexes(ArrayBufferWriter<byte> writer, IReadOnlyList<TrackedIndex> indexes)
    {
        writer.WriteInt32(indexes.Count);
        foreach (var index in indexes)
        {
            WriteIndex(writer, index);
        }
    }

    private static TrackedIndex[] ReadIndexes(ref ReadOnlyMemory<byte> rest)
    {
        var count = FieldBytes.ReadCount(ref rest);
        if (count is 0 or > TrackedIndex.MaxOfBatch)
        {
            throw new FormatException($"a batch that maintains {count} indexes");
        }

        // Every replica does this for every indexed write, and only compares the result with its trackers.
        var indexes = new TrackedIndex[count];
        for (var at = 0; at < count; at++)
        {
            indexes[at] = ReadUnchecked(ref rest);
        }

        return indexes;
    }

    private static void WriteTrack(ArrayBufferWriter<byte> writer, TrackOperation track)
    {
        writer.WriteByte((byte)track.Step);
        writer.WriteUInt64(track.Generation.Value);
        WriteIndex(writer, track.Index);
    }

    private static TrackOperation ReadTrack(ReadOnlyMemory<byte> key, ref ReadOnlyMemory<byte> rest)
    {
        var step = (TrackerStep)FieldBytes.ReadByte(ref rest);
        var generation = new Revision(FieldBytes.ReadUInt64(ref rest));
        return Enum.IsDefined(step) ? new(key, step, ReadIndex(ref rest), generation) : throw new FormatException($"tracker step {step}");
    }
}
