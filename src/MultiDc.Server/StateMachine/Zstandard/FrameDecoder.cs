using static MultiDc.Server.StateMachine.Zstandard.FrameBytes;

namespace MultiDc.Server.StateMachine.Zstandard;

/// <summary>Decodes one Zstandard frame (RFC 8878) with a prefix dictionary, and without a checksum or a dictionary id. Pure.</summary>
/// <remarks>
/// All replicas must reach the same verdict on a frame, even on a damaged one. Zstandard libraries do not promise that, and the runtime's
/// library is updated on each machine separately. So none is used here, and this code must never accept more or fewer frames than it does
/// now. Its work is bounded by the lengths of the frame and the output.
/// </remarks>
internal sealed class FrameDecoder(ReadOnlyMemory<byte> prefix, Memory<byte> output)
{
    // Each block can describe new tables. The encoder needs at most 128 for the largest value.
    private const int MaxBlocks = 256;

    private readonly int[] recentOffsets = [1, 4, 8];
    private HuffmanTable? huffman;
    private FseTable? literalLengths;
    private FseTable? offsets;
    private FseTable? matchLengths;
    private int written;

    private static ReadOnlySpan<byte> Magic => [0x28, 0xB5, 0x2F, 0xFD];

    /// <summary>True if the frame fills the output exactly, and only zeros follow it.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> frame, ReadOnlyMemory<byte> prefix, Memory<byte> output)
    {
        try
        {
            new FrameDecoder(prefix, output).DecodeFrame(frame);
            return true;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private static int TakeSequenceCount(scoped ref ReadOnlySpan<byte> block) => TakeNumber(ref block, 1) switch
    {
        < 128 and var count => count,
        < 255 and var high => ((high - 128) << 8) + TakeNumber(ref block, 1),
        _ => 0x7F00 + TakeNumber(ref block, 2),
    };

    private void DecodeFrame(ReadOnlySpan<byte> rest)
    {
        TakeFrameHeader(ref rest);
        var isLast = false;
        for (var blocks = 0; !isLast; blocks++)
        {
            Require(blocks < MaxBlocks, "a frame has few blocks");
            var header = TakeNumber(ref rest, 3);
            isLast = (header & 1) != 0;
            var length = header >> 3;
            switch ((header >> 1) & 3)
            {
                case 0:
                    Append(Take(ref rest, length));
                    break;
                case 1:
                    Reserve(length).Fill(Take(ref rest, 1)[0]);
                    break;
                case var type:
                    Require(type == 2, "a block has a known type");
                    DecodeBlock(Take(ref rest, length));
                    break;
            }
        }

        Require(written == output.Length && !rest.ContainsAnyExcept((byte)0), "the frame ends with the output");
    }

    // The size of the window is ignored, because the prefix and the whole output are in memory.
    private void TakeFrameHeader(scoped ref ReadOnlySpan<byte> rest)
    {
        Require(Take(ref rest, Magic.Length).SequenceEqual(Magic), "a frame begins with its magic number");
        var descriptor = TakeNumber(ref rest, 1);
        Require((descriptor & 0x1F) == 0, "a frame has no checksum, dictionary id or reserved bit");
        var hasWindow = (descriptor & 0x20) == 0;
        Take(ref rest, hasWindow ? 1 : 0);
        var length = (descriptor >> 6) switch
        {
            0 => hasWindow ? output.Length : TakeNumber(ref rest, 1),
            1 => 256 + TakeNumber(ref rest, 2),
            2 => TakeNumber(ref rest, 4),
            _ => -1,
        };
        Require(length == output.Length, "a frame declares the length of the output, in at most four bytes");
    }

    private void DecodeBlock(ReadOnlySpan<byte> block)
    {
        var first = BitsAt(block, 0, 8);
        var type = first & 3;
        var format = (first >> 2) & 3;
        var literals = type < 2 ? TakePlainLiterals(ref block, isRun: type == 1, format) : TakeCodedLiterals(ref block, type == 2, format);
        var count = TakeSequenceCount(ref block);
        if (count == 0)
        {
            Require(block.IsEmpty, "a block without sequences ends with their number");
            Append(literals);
            return;
        }

        DecodeSequences(count, block, literals);
    }

    private ReadOnlySpan<byte> TakePlainLiterals(scoped ref ReadOnlySpan<byte> block, bool isRun, int format)
    {
        var length = format switch
        {
            1 => TakeNumber(ref block, 2) >> 4,
            3 => TakeNumber(ref block, 3) >> 4,
            _ => TakeNumber(ref block, 1) >> 3,
        };
        if (!isRun)
        {
            return Take(ref block, length);
        }

        var literals = NewLiterals(length);
        Array.Fill(literals, Take(ref block, 1)[0]);
        return literals;
    }

    private byte[] TakeCodedLiterals(scoped ref ReadOnlySpan<byte> block, bool hasTable, int format)
    {
        var header = Take(ref block, Math.Max(3, format + 2));
        var bitsOfLength = (4 * header.Length) - 2;
        var literals = NewLiterals(BitsAt(header, 4, bitsOfLength));
        var streams = Take(ref block, BitsAt(header, 4 + bitsOfLength, bitsOfLength));
        huffman = hasTable ? HuffmanTable.Read(ref streams) : huffman;
        Require(huffman is not null, "only an earlier code is repeated");
        if (format == 0)
        {
            huffman.DecodeOneStream(streams, literals);
        }
        else
        {
            huffman.DecodeFourStreams(streams, literals);
        }

        return literals;
    }

    private byte[] NewLiterals(int length)
    {
        Require(length <= output.Length - written, "literals fit into the output");
        return new byte[length];
    }

    // A sequence appends some literals, and then a copy of earlier bytes.
    private void DecodeSequences(int count, ReadOnlySpan<byte> block, ReadOnlySpan<byte> literals)
    {
        var modes = TakeNumber(ref block, 1);
        Require((modes & 3) == 0, "sequences have no reserved bit");
        literalLengths = SequenceField.LiteralLength.ReadTable(modes >> 6, literalLengths, ref block);
        offsets = SequenceField.Offset.ReadTable((modes >> 4) & 3, offsets, ref block);
        matchLengths = SequenceField.MatchLength.ReadTable((modes >> 2) & 3, matchLengths, ref block);

        var bits = new BackwardBits(block);
        var literalState = literalLengths.ReadFirstState(ref bits);
        var offsetState = offsets.ReadFirstState(ref bits);
        var matchState = matchLengths.ReadFirstState(ref bits);
        for (var left = count; left > 0; left--)
        {
            var offset = SequenceField.Offset.ReadNumber(offsets.SymbolOf(offsetState), ref bits);
            var matchLength = SequenceField.MatchLength.ReadNumber(matchLengths.SymbolOf(matchState), ref bits);
            var literalLength = SequenceField.LiteralLength.ReadNumber(literalLengths.SymbolOf(literalState), ref bits);
            Append(Take(ref literals, literalLength));
            AppendMatch(ResolveOffset(offset, hasLiterals: literalLength > 0), matchLength);
            if (left > 1)
            {
                literalState = literalLengths.ReadNextState(literalState, ref bits);
                matchState = matchLengths.ReadNextState(matchState, ref bits);
                offsetState = offsets.ReadNextState(offsetState, ref bits);
            }
        }

        Require(bits.Left == 0, "sequences use exactly their stream");
        Append(literals);
    }

    // The numbers 1 to 3 name recent offsets. The one that is used moves to the front.
    private int ResolveOffset(int number, bool hasLiterals)
    {
        var rank = hasLiterals ? number - 1 : number;
        var offset = number switch
        {
            > 3 => number - 3,
            3 when !hasLiterals => recentOffsets[0] - 1,
            _ => recentOffsets[rank],
        };
        for (var at = Math.Min(rank, 2); at > 0; at--)
        {
            recentOffsets[at] = recentOffsets[at - 1];
        }

        return recentOffsets[0] = offset;
    }

    private void AppendMatch(int offset, int length)
    {
        Require(offset > 0 && offset <= prefix.Length + written, "a match begins in the prefix or in the output");
        var left = length;
        if (offset > written)
        {
            var ofPrefix = Math.Min(left, offset - written);
            Append(prefix.Span.Slice(prefix.Length + written - offset, ofPrefix));
            left -= ofPrefix;
        }

        // A match that is longer than its offset repeats what it has just appended.
        var from = written - offset;
        while (left > 0)
        {
            var piece = Math.Min(left, written - from);
            Append(output.Span.Slice(from, piece));
            left -= piece;
        }
    }

    private void Append(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(bytes.Length));

    private Span<byte> Reserve(int length)
    {
        Require(length <= output.Length - written, "blocks fit into the output");
        written += length;
        return output.Span.Slice(written - length, length);
    }
}
