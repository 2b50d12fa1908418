using System.Buffers;
using CsCheck;
using MultiDc.Routing.Compact;

namespace MultiDc.Server.Tests.Compact;

public sealed class CompactRecordTests
{
    // Literal, private, copy, literal, next copy, credential, same credential.
    private const string GoldenHex = "8001" + "6865617274626561742031206F662037" + "13" + "7878" + "5110" + "08" + "32" + "2A"
        + "1C" + "6B6579" + "1D";

    [Fact]
    [Trait("Check", "true")]
    public void Records_keep_their_format()
    {
        var records = Encode(
        [
            new(PartKind.Public, [.. "heartbeat 1 of 7"u8]), new(PartKind.Private, [.. "xx"u8]),
            new(PartKind.Public, [.. "heartbeat 2 of 7"u8]), new(PartKind.Credential, [.. "key"u8]),
            new(PartKind.Credential, [.. "key"u8]),
        ]);

        Assert.Equal(GoldenHex, Convert.ToHexString(records));
        Assert.Equal("heartbeat 1 of 7xxheartbeat 2 of 7keykey"u8, Decode(Convert.FromHexString(GoldenHex), new(1)));
    }

    [Fact]
    public void What_is_encoded_is_decoded_however_it_arrives() => Gen.Int.Sample(
        static seed =>
        {
            var random = new Random(seed);
            var pieces = CreatePieces(random);

            Assert.True(Join(pieces).AsSpan().SequenceEqual(Decode(Encode(pieces), random)));
        },
        iter: 200);

    // The first variant's private bytes repeat public ones, as those of an attacker who guesses right would.
    [Fact]
    public void The_content_of_private_bytes_changes_no_length() => Gen.Int.Sample(
        static seed =>
        {
            var random = new Random(seed);
            var pieces = CreatePieces(random);
            var other = pieces.Select(one => one.Kind == PartKind.Private ? one with { Bytes = Noise(random, one.Bytes.Length) } : one);

            Assert.Equal(LengthsOf(pieces), LengthsOf([.. other]));
        },
        iter: 200);

    [Fact]
    public void Public_bytes_are_never_compared_with_the_credential()
    {
        var random = new Random(1);
        Piece credential = new(PartKind.Credential, Noise(random, 32));

        Assert.Equal(
            LengthsOf([credential, new(PartKind.Public, Noise(random, 32)), credential]),
            LengthsOf([credential, credential with { Kind = PartKind.Public }, credential]));
    }

    [Theory]
    [InlineData("00")] // An empty record
    [InlineData("0E")] // An unknown kind
    [InlineData("8080808001")] // A number of five bytes
    [InlineData("808001")] // A literal of 2,048 bytes
    [InlineData("8C04")] // A credential of 65 bytes
    [InlineData("0D")] // No credential was sent
    [InlineData("0A")] // No copy came before
    [InlineData("0841" + "0902")] // A copy from before the first byte
    [InlineData("0841" + "1101")] // A copy that overlaps itself
    [InlineData("0B41" + "0901")] // A copy of a private byte
    public void An_invalid_record_is_refused(string hex) =>
        Assert.Throws<InvalidDataException>(() => Decode(Convert.FromHexString(hex), new(1)));

    [Fact]
    public void Damaged_records_are_decoded_or_refused_but_cause_no_other_exception() => Gen.Int.Sample(
        static seed =>
        {
            var random = new Random(seed);
            var records = Encode(CreatePieces(random));
            for (var i = 0; i < 3; i++)
            {
                records[random.Next(records.Length)] = (byte)random.Next();
            }

            Assert.True(Record.Exception(() => Decode(records, random)) is null or InvalidDataException);
        },
        iter: 200);

    [Fact]
    public void The_decoder_pauses_before_a_few_records_fill_the_memory()
    {
        var records = Encode([new(PartKind.Public, new byte[10_000_000])]);
        var output = new ArrayBufferWriter<byte>();
        var input = new SequenceReader<byte>(new(records));

        Assert.True(new CompactDecoder(output).Decode(ref input));
        Assert.InRange(output.WrittenCount, 1, CompactDecoder.PauseAfterBytes + RecordLimits.MaxPublicBytes);
    }

    [Fact]
    public void Records_that_expand_too_much_are_refused()
    {
        // Each copy has 2,046 bytes from the distance 2,047.
        var history = Encode([new(PartKind.Public, Noise(new(1), 4000))]);
        byte[] WithCopies(int count) => [.. history, .. Convert.FromHexString(string.Concat(Enumerable.Repeat("F17FFF0F", count)))];

        Assert.Equal(4000 + 2046, Decode(WithCopies(1), new(1)).Length);
        Assert.Throws<InvalidDataException>(() => Decode(WithCopies(100), new(1)));
    }

    // Pieces repeat earlier bytes with small changes, from within the history and from beyond it.
    private static List<Piece> CreatePieces(Random random)
    {
        var source = Noise(random, random.Next(100, 3 * RecordLimits.MaxDistance));
        byte[][] credentials = [Noise(random, 32), Noise(random, 32), Noise(random, 1)];
        var pieces = new List<Piece>();
        for (var left = random.Next(1, 200); left > 0; left--)
        {
            var kind = (PartKind)random.Next(3);
            var at = random.Next(source.Length);
            var length = Math.Min(source.Length - at, random.Next(1, random.Next(4) == 0 ? 10_000 : 30));
            source[random.Next(source.Length)]++;
            pieces.Add(new(kind, kind == PartKind.Credential ? credentials[random.Next(3)] : source[at..(at + length)]));
        }

        return pieces;
    }

    private static byte[] Noise(Random random, int length)
    {
        var bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    }

    private static byte[] Join(List<Piece> pieces) => [.. pieces.SelectMany(static piece => piece.Bytes)];

    private static byte[] Encode(List<Piece> pieces)
    {
        var output = new ArrayBufferWriter<byte>();
        var encoder = new CompactEncoder(output);
        pieces.ForEach(piece => piece.WriteTo(encoder));
        return output.WrittenSpan.ToArray();
    }

    private static List<int> LengthsOf(List<Piece> pieces)
    {
        var output = new ArrayBufferWriter<byte>();
        var encoder = new CompactEncoder(output);
        return pieces.ConvertAll(piece =>
        {
            piece.WriteTo(encoder);
            return output.WrittenCount;
        });
    }

    private static byte[] Decode(byte[] records, Random random)
    {
        var output = new ArrayBufferWriter<byte>();
        var decoder = new CompactDecoder(output);
        var hasPaused = false;
        for (int consumed = 0, arrived = 0; arrived < records.Length || hasPaused;)
        {
            arrived = Math.Min(records.Length, arrived + random.Next(1, random.Next(2) == 0 ? 3 : 3000));
            var input = new SequenceReader<byte>(new(records, consumed, arrived - consumed));
            hasPaused = decoder.Decode(ref input);
            consumed += (int)input.Consumed;
        }

        return output.WrittenSpan.ToArray();
    }

    private sealed record Piece(PartKind Kind, byte[] Bytes)
    {
        public void WriteTo(CompactEncoder encoder)
        {
            switch (Kind)
            {
                case PartKind.Public:
                    encoder.WritePublic(Bytes);
                    break;
                case PartKind.Credential:
                    encoder.WriteCredential(Bytes);
                    break;
                default:
                    encoder.WritePrivate(new(Bytes));
                    break;
            }
        }
    }
}
