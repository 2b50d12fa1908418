using System.Buffers;
using System.Collections.Immutable;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// A step of a split: the step (1), split (8), attempt (8), round (4), two positions, the number of rows (4), and key and value of each. A
/// position is a pass (4) and a row's key.
/// </summary>
internal static partial class KeyValueCommandCodec
{
    public static void WritePosition(ArrayBufferWriter<byte> writer, CopyPosition position)
    {
        writer.WriteInt32(position.Pass);
        writer.WriteBytes(position.Row);
    }

    public static CopyPosition ReadPosition(ref ReadOnlyMemory<byte> rest) =>
        new(FieldBytes.ReadInt32(ref rest), FieldBytes.ReadPresentBytes(ref rest, "the row of a position"));

    private static int LengthOfSplit(SplitCommand step) => 1 + (2 * Number) + (4 * Length) + LengthOf(step.From.Row) + LengthOf(step.To.Row)
        + step.Rows.Sum(static row => LengthOf(row.Key) + LengthOf(row.Value.GetValueOrDefault()));

    private static void WriteSplit(ArrayBufferWriter<byte> writer, SplitCommand step)
    {
        writer.WriteByte(LatestVersion);
        writer.WriteByte((byte)Kind.Split);
        writer.WriteByte((byte)step.Step);
        writer.WriteUInt64(step.Split);
        writer.WriteUInt64(step.Attempt);
        writer.WriteInt32(step.Round);
        WritePosition(writer, step.From);
        WritePosition(writer, step.To);
        writer.WriteInt32(step.Rows.Length);
        foreach (var row in step.Rows)
        {
            writer.WriteBytes(row.Key);
            writer.WriteBytes(row.Value);
        }
    }

    private static SplitCommand ReadSplit(ref ReadOnlyMemory<byte> rest)
    {
        var step = new SplitCommand(
            (SplitStep)FieldBytes.ReadByte(ref rest), FieldBytes.ReadUInt64(ref rest), FieldBytes.ReadUInt64(ref rest),
            FieldBytes.ReadInt32(ref rest))
        {
            From = ReadPosition(ref rest), To = ReadPosition(ref rest),
        };
        var rows = ImmutableArray.CreateBuilder<CopiedRow>(FieldBytes.ReadCount(ref rest));
        while (rows.Count < rows.Capacity)
        {
            rows.Add(new(FieldBytes.ReadPresentBytes(ref rest, "the key of a row"), FieldBytes.ReadBytes(ref rest)));
        }

        return rest.IsEmpty && Enum.IsDefined(step.Step) ? step with { Rows = rows.MoveToImmutable() }
            : throw new FormatException("the step of a split is not readable");
    }
}
