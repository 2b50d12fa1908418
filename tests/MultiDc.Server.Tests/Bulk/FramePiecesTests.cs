using MultiDc.Raft;
using MultiDc.Seeding;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Tests.Bulk;

public sealed class FramePiecesTests
{
    private readonly FramePieces pieces = new();

    [Fact]
    public void Interleaved_frames_are_joined_in_whatever_order_their_pieces_arrive()
    {
        var random = new Random((int)(TestSeed.First % int.MaxValue));
        for (var firstId = 0; firstId < 800; firstId += 4)
        {
            var frames = Enumerable.Range(0, 4).Select(_ => RandomBytes(random)).ToArray();
            var arriving = frames.SelectMany((frame, i) => CutAll(frame, firstId + i, random.Next(1, 100))).ToArray();
            random.Shuffle(arriving);

            var joined = arriving.Select(Join).OfType<string>();

            Assert.Equal(frames.Select(static frame => Convert.ToHexString(frame)).Order(), joined.Order());
        }
    }

    [Fact]
    public void Repeated_and_foreign_pieces_fill_no_gap()
    {
        Assert.Null(Join(FramePieces.Cut("abcd"u8, 7, 0, 2)));
        Assert.Null(Join(FramePieces.Cut("abcd"u8, 7, 0, 2)));
        Assert.Null(Join(FramePieces.Cut("wxyz"u8, 8, 2, 2)));
        Assert.Throws<CodecException>(() => Join([.. FramePieces.Cut("abcd"u8, 7, 2, 2), 0]));
        Assert.Equal("61626364", Join(FramePieces.Cut("abcd"u8, 7, 2, 2)));
    }

    [Fact]
    public void Frames_that_have_lost_a_piece_are_forgotten()
    {
        for (var id = 0; id < 100; id++)
        {
            Join(FramePieces.Cut("abcd"u8, id, 0, 2));
        }

        Assert.NotNull(Join(FramePieces.Cut("abcd"u8, 99, 2, 2)));
        Assert.Null(Join(FramePieces.Cut("abcd"u8, 80, 2, 2)));
        for (var check = 0; check < 20; check++)
        {
            pieces.ForgetIdle();
        }

        Assert.Null(Join(FramePieces.Cut("abcd"u8, 98, 2, 2)));
    }

    private static byte[] RandomBytes(Random random)
    {
        var bytes = new byte[random.Next(1, 1000)];
        random.NextBytes(bytes);
        return bytes;
    }

    private static IEnumerable<byte[]> CutAll(byte[] frame, long id, int size)
    {
        for (var offset = 0; offset < frame.Length; offset += size)
        {
            yield return FramePieces.Cut(frame, id, offset, Math.Min(size, frame.Length - offset));
        }
    }

    private string? Join(byte[] piece) => pieces.TryJoin(piece, out var messages) ? Convert.ToHexString(messages.Span) : null;
}
