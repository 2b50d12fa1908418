using static MultiDc.Server.StateMachine.Zstandard.FrameBytes;

namespace MultiDc.Server.StateMachine.Zstandard;

/// <summary>A decoding table of Finite State Entropy (RFC 8878, section 4.1). Each state has a symbol, and leads to the next.</summary>
internal sealed class FseTable
{
    // The probability of a symbol that is rarer than one in all states.
    private const int Rare = -1;

    private readonly int accuracy;
    private readonly Cell[] cells;

    /// <param name="accuracy">The table has two to the power of this many states.</param>
    /// <param name="probabilities">How many states each symbol has. They add up to all states.</param>
    public FseTable(int accuracy, ReadOnlySpan<int> probabilities)
    {
        this.accuracy = accuracy;
        cells = new Cell[1 << accuracy];
        var symbols = Spread(probabilities, cells.Length);
        var seen = new int[probabilities.Length];
        for (var state = 0; state < cells.Length; state++)
        {
            var symbol = symbols[state];
            var rank = Math.Abs(probabilities[symbol]) + seen[symbol]++;
            var bits = accuracy - int.Log2(rank);
            cells[state] = new(symbol, (byte)bits, (ushort)((rank << bits) - cells.Length));
        }
    }

    /// <summary>A table that always gives one symbol, and reads no bits.</summary>
    public static FseTable OfOne(int symbol) => new(0, [.. new int[symbol], 1]);

    /// <summary>Takes the description of a table.</summary>
    public static FseTable Read(scoped ref ReadOnlySpan<byte> rest, int maxAccuracy, int symbolCount)
    {
        var accuracy = 5 + BitsAt(rest, 0, 4);
        Require(accuracy <= maxAccuracy, "a table has a limited accuracy");
        var probabilities = new int[symbolCount];
        var position = 4;
        var remaining = 1 << accuracy;
        for (var symbol = 0; remaining > 0; symbol++)
        {
            Require(symbol < symbolCount, "a table has only known symbols");
            probabilities[symbol] = ReadUpTo(remaining + 1, rest, ref position) - 1;
            remaining -= Math.Abs(probabilities[symbol]);

            // A zero is followed by the number of further zeros, in pieces of two bits.
            var hasMoreZeros = probabilities[symbol] == 0;
            while (hasMoreZeros && symbol < symbolCount)
            {
                var zeros = BitsAt(rest, position, 2);
                position += 2;
                symbol += zeros;
                hasMoreZeros = zeros == 3;
            }
        }

        Take(ref rest, (position + 7) / 8);
        return new(accuracy, probabilities);
    }

    public int ReadFirstState(ref BackwardBits bits) => bits.Read(accuracy);

    public int ReadNextState(int state, ref BackwardBits bits) => cells[state].FirstNextState + bits.Read(cells[state].Bits);

    public int SymbolOf(int state) => cells[state].Symbol;

    // Small numbers take one bit less than large ones.
    private static int ReadUpTo(int most, ReadOnlySpan<byte> bytes, ref int position)
    {
        var shortBits = int.Log2(most);
        var shortNumbers = (2 << shortBits) - 1 - most;
        var number = BitsAt(bytes, position, shortBits);
        position += shortBits;
        if (number < shortNumbers)
        {
            return number;
        }

        return BitsAt(bytes, position++, 1) == 0 ? number : number + (1 << shortBits) - shortNumbers;
    }

    private static byte[] Spread(ReadOnlySpan<int> probabilities, int size)
    {
        var symbols = new byte[size];
        var firstRare = size;
        for (var symbol = 0; symbol < probabilities.Length; symbol++)
        {
            if (probabilities[symbol] == Rare)
            {
                symbols[--firstRare] = (byte)symbol;
            }
        }

        var step = (size / 2) + (size / 8) + 3;
        var state = 0;
        for (var symbol = 0; symbol < probabilities.Length; symbol++)
        {
            for (var count = 0; count < probabilities[symbol]; count++)
            {
                symbols[state] = (byte)symbol;
                do
                {
                    state = (state + step) & (size - 1);
                }
                while (state >= firstRare);
            }
        }

        return symbols;
    }

    private readonly record struct Cell(byte Symbol, byte Bits, ushort FirstNextState);
}
