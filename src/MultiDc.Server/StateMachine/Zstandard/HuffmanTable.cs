using static MultiDc.Server.StateMachine.Zstandard.FrameBytes;

namespace MultiDc.Server.StateMachine.Zstandard;

/// <summary>The Huffman code of a block's literals (RFC 8878, section 4.2).</summary>
internal sealed class HuffmanTable
{
    private const int MaxCodeBits = 11;
    private const int MaxListedWeights = 255;
    private const int MaxAccuracyOfWeights = 6;

    private readonly int codeBits;
    private readonly Cell[] cells;

    // The last symbol's weight is not listed. It fills the table.
    private HuffmanTable(List<int> weights)
    {
        var listed = weights.Sum(CellsOf);
        codeBits = int.Log2(listed) + 1;
        var unlisted = (1 << codeBits) - listed;
        Require(listed > 0 && codeBits <= MaxCodeBits && int.IsPow2(unlisted), "weights describe a complete code");
        weights.Add(int.Log2(unlisted) + 1);
        cells = new Cell[1 << codeBits];
        var next = 0;
        for (var weight = 1; weight <= codeBits; weight++)
        {
            for (var symbol = 0; symbol < weights.Count; symbol++)
            {
                if (weights[symbol] == weight)
                {
                    cells.AsSpan(next, CellsOf(weight)).Fill(new((byte)symbol, (byte)(codeBits + 1 - weight)));
                    next += CellsOf(weight);
                }
            }
        }
    }

    /// <summary>Takes the description of a code.</summary>
    public static HuffmanTable Read(scoped ref ReadOnlySpan<byte> rest)
    {
        var header = TakeNumber(ref rest, 1);
        if (header < 128)
        {
            return new(DecodeWeights(Take(ref rest, header)));
        }

        var count = header - 127;
        var pairs = Take(ref rest, (count + 1) / 2);
        var weights = new List<int>();
        for (var at = 0; at < count; at++)
        {
            weights.Add(at % 2 == 0 ? pairs[at / 2] >> 4 : pairs[at / 2] & 15);
        }

        return new(weights);
    }

    public void DecodeOneStream(ReadOnlySpan<byte> stream, Span<byte> literals)
    {
        var bits = new BackwardBits(stream);
        for (var at = 0; at < literals.Length; at++)
        {
            var cell = cells[bits.Peek(codeBits)];
            literals[at] = cell.Symbol;
            bits.Skip(cell.Bits);
        }

        Require(bits.Left == 0, "literals use exactly their stream");
    }

    public void DecodeFourStreams(ReadOnlySpan<byte> streams, Span<byte> literals)
    {
        var quarter = (literals.Length + 3) / 4;
        Require(3 * quarter <= literals.Length, "four streams share their literals evenly");
        var lengths = Take(ref streams, 6);
        for (var at = 0; at < 3; at++)
        {
            DecodeOneStream(Take(ref streams, TakeNumber(ref lengths, 2)), literals.Slice(at * quarter, quarter));
        }

        DecodeOneStream(streams, literals[(3 * quarter)..]);
    }

    private static int CellsOf(int weight) => (1 << weight) / 2;

    // Two states take turns, until one of them reads beyond the stream.
    private static List<int> DecodeWeights(ReadOnlySpan<byte> bytes)
    {
        var table = FseTable.Read(ref bytes, MaxAccuracyOfWeights, MaxCodeBits + 1);
        var bits = new BackwardBits(bytes);
        var current = table.ReadFirstState(ref bits);
        var waiting = table.ReadFirstState(ref bits);
        Require(bits.Left >= 0, "weights have two first states");
        var weights = new List<int>();
        while (bits.Left >= 0)
        {
            weights.Add(table.SymbolOf(current));
            Require(weights.Count < MaxListedWeights, "a code has at most 256 symbols");
            var next = table.ReadNextState(current, ref bits);
            current = waiting;
            waiting = next;
        }

        weights.Add(table.SymbolOf(current));
        return weights;
    }

    private readonly record struct Cell(byte Symbol, byte Bits);
}
