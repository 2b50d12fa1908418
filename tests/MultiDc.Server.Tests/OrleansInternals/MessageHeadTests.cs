using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text;
using MultiDc.Client.OrleansInternals;

namespace MultiDc.Server.Tests.OrleansInternals;

/// <summary>
/// What clients may say of themselves. <see cref="WireFormatTests"/> shows that Orleans writes this layout.
/// </summary>
public sealed class MessageHeadTests
{
    private const int Request = 1;
    private const int Response = 2;
    private const int OneWay = 3;
    private const string Client = "sys.client/4f2a";

    private static readonly byte[][] Own = ["replica"u8.ToArray(), "ring"u8.ToArray()];

    [Theory]
    [InlineData(Request, Client, "replica/default", true)]
    [InlineData(Request, Client, "sys.svc.clustering/x", true)]
    [InlineData(Request, "sys.client/hosted-127.0.0.1:11111", "replica/default", false)]
    [InlineData(Request, "sys.svc.catalog/127.0.0.1:11111", "replica/default", false)]
    [InlineData(OneWay, "ring/dc1", "replica/default", false)]
    [InlineData(Response, Client + "+observer", "game/7", true)]
    [InlineData(Response, Client + "+observer", "sys.client/another", true)]
    [InlineData(Response, Client, "sys.client/hosted-127.0.0.1:11111", false)]
    [InlineData(Response, Client, "sys.svc.catalog/x", false)]
    [InlineData(Response, Client, "sys.svc.stream.agent/x", false)]
    [InlineData(Response, Client, "ring/dc1", false)]
    [InlineData(Response, "ring/dc1", "game/7", false)]
    public void A_client_speaks_for_itself_and_answers_no_question_of_a_silo(int direction, string sender, string receiver, bool isAllowed)
    {
        var head = HeadOf(direction, sender, receiver);
        Assert.Equal(isAllowed, MessageHead.FindProblem(head, Own, hasStreams: false) is null);

        // Without a whole sender, no message passes.
        for (var length = 0; length < HeadOf(direction, sender, "").Length - 2; length++)
        {
            Assert.NotNull(MessageHead.FindProblem(head.AsSpan(..length), Own, hasStreams: false));
        }
    }

    [Theory]
    [InlineData("sys.svc.stream.agent/x", true)]
    [InlineData("sys.svc.stream.agent-mgr/x", false)]
    [InlineData("sys.svc.catalog/x", false)]
    [InlineData("ring/dc1", false)]
    public void A_client_that_may_subscribe_to_streams_answers_the_agents_that_bring_the_events(string receiver, bool isAllowed) =>
        Assert.Equal(isAllowed, MessageHead.FindProblem(HeadOf(Response, Client, receiver), Own, hasStreams: true) is null);

    [Theory]
    [InlineData("game", true)]
    [InlineData("ring", false)]
    [InlineData("sys.svc.catalog", false)]
    public void An_observer_answers_a_grain_however_long_the_key_is(string type, bool isAllowed)
    {
        var head = HeadOf(Response, Client + "+observer", $"{type}/{new string('7', 1000)}");
        Assert.Equal(isAllowed, MessageHead.FindProblem(head.AsSpan(..MessageHead.MaxBytes), Own, hasStreams: false) is null);
    }

    [Theory]
    [InlineData(Request, Client, "manage/0", true)]
    [InlineData(Request, Client, "sys.svc.manifest/x", true)]
    [InlineData(Request, Client, "sys.svc.migrator/x", false)]
    [InlineData(Request, "sys.client/hosted-127.0.0.1:11111", "game/7", false)]
    [InlineData(OneWay, "game/8", "game/7", false)]
    [InlineData(Response, Client + "+observer", "sys.client/hosted-127.0.0.1:11111", true)]
    [InlineData(Response, Client + "+observer", "sys.svc.user.0A1B2C3D/x", true)]
    [InlineData(Response, Client + "+observer", "sys.svc.stream.agent/x", true)]
    [InlineData(Response, Client, "sys.svc.clustering/x", false)]
    public void At_an_application_a_client_sends_only_what_that_of_Orleans_can(int direction, string from, string to, bool isAllowed) =>
        Assert.Equal(isAllowed, MessageHead.FindProblemAtApplication(HeadOf(direction, from, to)) is null);

    [Fact]
    public void At_an_application_a_grain_type_can_be_long_but_a_long_sender_hides_no_service()
    {
        var generic = HeadOf(Request, Client, $"list`1[{new string('a', 1000)}]/7");
        Assert.Null(MessageHead.FindProblemAtApplication(generic.AsSpan(..MessageHead.MaxBytes)));

        for (var length = 0; length < MessageHead.MaxBytes; length++)
        {
            var head = HeadOf(Request, Client + new string('a', length), $"sys.svc.migrator/{new string('a', 1000)}");
            Assert.NotNull(MessageHead.FindProblemAtApplication(head.AsSpan(..MessageHead.MaxBytes)));
        }
    }

    [Fact]
    public async Task Orleans_gets_every_byte_however_it_arrives_and_none_of_a_message_that_is_refused()
    {
        var (good, wrong) = (HeadOf(Request, Client, "replica/default"), HeadOf(Request, "ring/dc1", "replica/default"));
        byte[] greeting = [3, 0, 0, 0, 7, 8, 9];
        byte[] sent = [.. greeting, .. MessageOf(good, 5), .. MessageOf([.. good, .. new byte[2000]], 0), .. MessageOf(good, 70_000)];
        foreach (var step in (int[])[1, 7, 4096, sent.Length])
        {
            var (pipe, heads) = (new Pipe(new(pauseWriterThreshold: 1, resumeWriterThreshold: 1)), 0);
            var guarded = new GuardedInput(
                pipe.Reader, head => heads += MessageHead.FindProblem(head, Own, hasStreams: false) is null ? 1 : throw new IOException());
            var reading = ReadLikeOrleansAsync(guarded);

            // Each writing ends when the reader has seen all of it.
            foreach (var part in sent.Chunk(step))
            {
                await pipe.Writer.WriteAsync(part);
            }

            var last = pipe.Writer.WriteAsync(MessageOf(wrong, 3));
            var read = await reading;
            await pipe.Reader.CompleteAsync();
            await last;
            Assert.Equal(sent, read);
            Assert.Equal(3, heads);
        }
    }

    // Takes whole messages, and waits for more if there is less. Returns what it got before the connection ended.
    private static async Task<byte[]> ReadLikeOrleansAsync(PipeReader input)
    {
        var (got, greeting) = (new MemoryStream(), 7);
        try
        {
            while (true)
            {
                var rest = (await input.ReadAsync()).Buffer;
                while (LengthOf(rest, greeting) is { } length && rest.Length >= length)
                {
                    got.Write(rest.Slice(0, length).ToArray());
                    (rest, greeting) = (rest.Slice(length), 0);
                }

                input.AdvanceTo(rest.Start, rest.End);
            }
        }
        catch (IOException)
        {
            return got.ToArray();
        }
    }

    private static long? LengthOf(ReadOnlySequence<byte> rest, int greeting)
    {
        if (greeting > 0 || rest.Length < 8)
        {
            return greeting > 0 ? greeting : null;
        }

        var lengths = rest.Slice(0, 8).ToArray();
        return 8L + BinaryPrimitives.ReadInt32LittleEndian(lengths) + BinaryPrimitives.ReadInt32LittleEndian(lengths.AsSpan(4));
    }

    private static byte[] MessageOf(byte[] head, int bodyLength)
    {
        var message = new byte[8 + head.Length + bodyLength];
        BinaryPrimitives.WriteInt32LittleEndian(message, head.Length);
        BinaryPrimitives.WriteInt32LittleEndian(message.AsSpan(4), bodyLength);
        head.CopyTo(message, 8);
        return message;
    }

    private static byte[] HeadOf(int direction, string sender, string receiver) =>
        [0, 0, (byte)direction, 0, .. new byte[8], .. IdOf(sender), .. IdOf(receiver)];

    private static byte[] IdOf(string id)
    {
        var slash = id.IndexOf('/', StringComparison.Ordinal);
        return slash < 0 ? [1, 1] : [.. PartOf(id[..slash]), .. PartOf(id[(slash + 1)..])];
    }

    private static byte[] PartOf(string text)
    {
        var length = text.Length;
        byte[] size = length < 128 ? [(byte)((length << 1) | 1)] : [(byte)((length << 2) | 2), (byte)(length >> 6)];
        return [.. size, 1, 2, 3, 4, .. Encoding.ASCII.GetBytes(text)];
    }
}
