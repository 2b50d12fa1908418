using static MultiDc.Server.StateMachine.Zstandard.FrameBytes;

namespace MultiDc.Server.StateMachine.Zstandard;

/// <summary>
/// One of the three numbers of a sequence (RFC 8878, section 3.1.1.3.2). A symbol selects a range of numbers, and further bits select one
/// of them.
/// </summary>
internal sealed class SequenceField
{
    // No value is long enough for a larger offset, so the default table's last symbols are never valid.
    private const int OffsetSymbols = 24;

    private readonly int maxAccuracy;
    private readonly FseTable predefined;
    private readonly int[] extraBits;
    private readonly int[] firstNumbers;

    private SequenceField(int least, int[] extraBits, int maxAccuracy, FseTable predefined)
    {
        this.maxAccuracy = maxAccuracy;
        this.predefined = predefined;
        this.extraBits = extraBits;
        firstNumbers = [.. extraBits.Select((_, symbol) => least + extraBits.Take(symbol).Sum(static bits => 1 << bits))];
    }

    public static SequenceField LiteralLength { get; } = new(
        least: 0, [.. new int[16], 1, 1, 1, 1, 2, 2, 3, 3, 4, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16], maxAccuracy: 9,
        new(6, [4, 3, .. Enumerable.Repeat(2, 11), 1, 1, 1, .. Enumerable.Repeat(2, 9), 3, 2, 1, 1, 1, 1, 1, -1, -1, -1, -1]));

    public static SequenceField MatchLength { get; } = new(
        least: 3, [.. new int[32], 1, 1, 1, 1, 2, 2, 3, 3, 4, 4, 5, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16], maxAccuracy: 9,
        new(6, [1, 4, 3, .. Enumerable.Repeat(2, 6), .. Enumerable.Repeat(1, 37), .. Enumerable.Repeat(-1, 7)]));

    public static SequenceField Offset { get; } = new(
        least: 1, [.. Enumerable.Range(0, OffsetSymbols)], maxAccuracy: 8,
        new(5, [.. Enumerable.Repeat(1, 6), 2, 2, 2, .. Enumerable.Repeat(1, 15), .. Enumerable.Repeat(-1, 5)]));

    /// <summary>Takes the field's table for a block.</summary>
    /// <param name="mode">The two bits that say how the block describes it.</param>
    /// <param name="former">The table of an earlier block. Null if there is none.</param>
    /// <param name="rest">The rest of the block.</param>
    public FseTable ReadTable(int mode, FseTable? former, scoped ref ReadOnlySpan<byte> rest)
    {
        switch (mode)
        {
            case 0:
                return predefined;
            case 1:
                return FseTable.OfOne(TakeNumber(ref rest, 1));
            case 2:
                return FseTable.Read(ref rest, maxAccuracy, extraBits.Length);
            default:
                Require(former is not null, "only an earlier table is repeated");
                return former;
        }
    }

    public int ReadNumber(int symbol, ref BackwardBits bits)
    {
        Require(symbol < extraBits.Length, "a sequence has only known symbols");
        return firstNumbers[symbol] + bits.Read(extraBits[symbol]);
    }
}
