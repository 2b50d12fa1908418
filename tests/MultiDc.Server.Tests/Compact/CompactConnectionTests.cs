using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using MultiDc.Routing.Compact;

namespace MultiDc.Server.Tests.Compact;

/// <summary>The greetings, which other releases read and write, and the ends of a connection.</summary>
[Trait("Check", "true")]
public sealed class CompactConnectionTests : IDuplexPipe
{
    private const string Greeting = "02000000" + "20E0";
    private const string MarkedGreeting = "06000000" + "20E0" + "4D444301";

    // Its head is too short to have addresses, so only the lengths are public.
    private const string Message = "01000000" + "00000000" + "AB";
    private const string Records = "40" + "0100000000000000" + "0B" + "AB";

    private readonly Pipe received = new(new(pauseWriterThreshold: 0));
    private readonly Pipe sent = new();

    PipeReader IDuplexPipe.Input => received.Reader;

    PipeWriter IDuplexPipe.Output => sent.Writer;

    private DefaultConnectionContext Connection => new() { Transport = this };

    [Theory]
    [InlineData(MarkedGreeting, Records)]
    [InlineData(Greeting, Message)]
    public Task A_client_uses_records_only_if_the_gateway_agrees(string answer, string onWire) => CompactConnection.OpenAsync(
        Connection,
        async open =>
        {
            await WriteAsync(open.Transport.Output, Greeting);
            await ExpectAsync(sent.Reader, MarkedGreeting);
            await WriteAsync(received.Writer, answer + onWire);
            await ExpectAsync(open.Transport.Input, Greeting + Message);
            await WriteAsync(open.Transport.Output, Message);
            await ExpectAsync(sent.Reader, onWire);
        },
        bodies: null);

    [Theory]
    [InlineData(MarkedGreeting, Records)]
    [InlineData(Greeting, Message)]
    public async Task A_gateway_uses_records_only_if_the_client_offers_them(string greeting, string onWire)
    {
        await WriteAsync(received.Writer, greeting[..10]);
        var accepted = CompactConnection.AcceptAsync(
            Connection,
            async open =>
            {
                await ExpectAsync(open.Transport.Input, Greeting + Message);
                await WriteAsync(open.Transport.Output, Greeting + Message);
            },
            bodies: null);
        await WriteAsync(received.Writer, greeting[10..] + onWire);
        await accepted.WaitAsync(MultiDcTestCluster.Patience);

        await ExpectAsync(sent.Reader, greeting + onWire);
    }

    [Fact]
    public Task Orleans_sees_the_answer_of_another_program_as_it_is() => CompactConnection.OpenAsync(
        Connection,
        async open =>
        {
            var answer = Convert.ToHexString("HTTP/1.1 400"u8);
            await WriteAsync(received.Writer, answer);
            await ExpectAsync(open.Transport.Input, answer);
        },
        bodies: null);

    [Fact]
    public Task A_read_can_be_canceled_and_everything_is_read_before_the_end() => CompactConnection.OpenAsync(
        Connection,
        async open =>
        {
            var waiting = open.Transport.Input.ReadAsync().AsTask();
            open.Transport.Input.CancelPendingRead();
            var canceled = await waiting.WaitAsync(MultiDcTestCluster.Patience);
            Assert.True(canceled.IsCanceled);
            open.Transport.Input.AdvanceTo(canceled.Buffer.End);

            await WriteAsync(received.Writer, MarkedGreeting);
            new CompactEncoder(received.Writer).WritePublic(new byte[5 * CompactDecoder.PauseAfterBytes]);
            await received.Writer.CompleteAsync();
            using var all = new MemoryStream();
            await open.Transport.Input.CopyToAsync(all).WaitAsync(MultiDcTestCluster.Patience);
            Assert.Equal((Greeting.Length / 2) + (5 * CompactDecoder.PauseAfterBytes), all.Length);
        },
        bodies: null);

    private static async Task ExpectAsync(PipeReader reader, string hex)
    {
        var read = await reader.ReadAtLeastAsync(hex.Length / 2).AsTask().WaitAsync(MultiDcTestCluster.Patience);
        Assert.Equal(hex, Convert.ToHexString(read.Buffer.ToArray()));
        reader.AdvanceTo(read.Buffer.End);
    }

    private static async Task WriteAsync(PipeWriter writer, string hex) => await writer.WriteAsync(Convert.FromHexString(hex));
}
