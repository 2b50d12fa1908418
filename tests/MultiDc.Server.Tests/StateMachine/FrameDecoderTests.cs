using System.Buffers;
using System.Globalization;
using System.IO.Compression;
using MultiDc.Seeding;
using MultiDc.Server.StateMachine.Zstandard;

namespace MultiDc.Server.Tests.StateMachine;

public sealed class FrameDecoderTests
{
    private static readonly Dictionary<string, string[]> Golden =
        File.ReadLines(Path.Combine(AppContext.BaseDirectory, "StateMachine", "Golden", "frames.txt"))
            .Where(static line => !line.StartsWith('#')).Select(static line => line.Split(' ')).ToDictionary(static fields => fields[0]);

    public static TheoryData<string> Names => [.. Golden.Keys];

    [Theory]
    [Trait("Check", "true")]
    [MemberData(nameof(Names))]
    public void Intact_and_damaged_frames_keep_their_verdicts(string name)
    {
        var fields = Golden[name];
        var length = int.Parse(fields[1], CultureInfo.InvariantCulture);
        var frame = Convert.FromHexString(fields[4]);

        Assert.Equal(fields[2], GoldenFrames.VerdictOn(frame, length));
        Assert.Equal(fields[3], GoldenFrames.VerdictOnDamage(frame, length));
    }

    [Theory]
    [Trait("Check", "true")]
    [InlineData(256, true)]
    [InlineData(257, false)]
    public void A_frame_has_at_most_256_blocks(int blocks, bool isDecoded)
    {
        byte[] frame = [.. Convert.FromHexString("28B52FFD2000"), .. new byte[3 * (blocks - 1)], 1, 0, 0];
        Assert.Equal(isDecoded, FrameDecoder.TryDecode(frame, default, default));
    }

    [Fact]
    public void What_the_runtime_compresses_is_decoded_and_damage_never_gives_other_bytes_than_there()
    {
        var acceptedByBoth = 0;
        foreach (var seed in Enumerable.Range((int)(TestSeed.First % 1_000_000_000), 400))
        {
            var random = new Random(seed);
            var prefix = random.NextValue(1 + random.Next(1 << random.Next(15)));
            var value = random.Next(4) == 0 ? random.NextValue(random.Next(1 << random.Next(16))) : random.NextChange(prefix);
            var frame = Compress(prefix, value, random.GetItems([-3, 1, 3, 7, 19], 1)[0]);
            var output = new byte[value.Length];
            Assert.True(FrameDecoder.TryDecode(frame, prefix, output) && output.SequenceEqual(value), $"seed {seed}");

            for (var round = 0; round < 10; round++)
            {
                var damaged = random.NextDamage(frame);
                if (FrameDecoder.TryDecode(damaged, prefix, output) && Decompress(prefix, damaged, value.Length) is { } theirs)
                {
                    Assert.True(output.SequenceEqual(theirs), $"seed {seed}, round {round}");
                    acceptedByBoth++;
                }
            }
        }

        Assert.InRange(acceptedByBoth, 100, 3_000);
    }

    [Fact]
    public void The_largest_value_is_decoded()
    {
        var random = new Random(1);
        byte[] prefix = [.. Enumerable.Range(0, 64).SelectMany(_ => random.NextValue(KeyLimits.MaxValueBytes / 64))];
        byte[] value = [.. prefix[^500_000..], .. Enumerable.Range(0, 64).SelectMany(_ => random.NextValue(8_000)), .. prefix[..36_576]];
        var output = new byte[KeyLimits.MaxValueBytes];

        Assert.True(FrameDecoder.TryDecode(Compress(prefix, value, 3), prefix, output));
        Assert.True(output.SequenceEqual(value));
    }

    private static byte[] Compress(byte[] prefix, byte[] value, int quality)
    {
        using var encoder = new ZstandardEncoder(quality);
        encoder.SetPrefix(prefix);
        var frame = new byte[ZstandardEncoder.GetMaxCompressedLength(value.Length)];
        Assert.Equal(OperationStatus.Done, encoder.Compress(value, frame, out _, out var written, isFinalBlock: true));
        return frame[..written];
    }

    // Null if the runtime refuses the frame.
    private static byte[]? Decompress(byte[] prefix, byte[] frame, int length)
    {
        using var decoder = new ZstandardDecoder();
        decoder.SetPrefix(prefix);
        var value = new byte[length];
        try
        {
            return decoder.Decompress(frame, value, out _, out var written) == OperationStatus.Done && written == length ? value : null;
        }
        catch (Exception exception) when (exception is IOException or InvalidDataException)
        {
            return null;
        }
    }
}
