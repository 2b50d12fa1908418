using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Hosting;

namespace MultiDc.Consul.Tests.InMemory;

public sealed class LargeBodyTests
{
    private const int PieceBytes = 100_000;
    private const int Pieces = 1000;

    // OpenTofu sends its whole state before it reads the answer, and splits the state only after a 413.
    [Theory]
    [InlineData(5_000_000)]
    [InlineData(40_000_000)]
    public async Task A_client_that_sends_all_first_gets_its_refusal(int bytes)
    {
        await using var memory = await MemoryGateway.StartAsync();
        (await memory.Api.SendContentAsync("PUT", "/v1/txn", new ByteArrayContent(new byte[bytes]))).Is("413 *too large*");
    }

    [Theory]
    [InlineData("kv/big", false)]
    [InlineData("kv/big", true)]
    [InlineData("txn", false)]
    [InlineData("txn", true)]
    [InlineData("agent/service/register", true)]
    public async Task A_body_of_100_MB_is_refused_without_being_read_whole(string route, bool isChunked)
    {
        var taken = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var memory = await MemoryGateway.StartAsync(listen: listen => listen.Use(next => async connection =>
        {
            var transport = new CountingTransport(connection.Transport);
            connection.Transport = transport;
            await next(connection);
            taken.SetResult(transport.TakenBytes);
        }));

        // HttpClient does not read an answer before it has sent all.
        using var socket = new TcpClient("127.0.0.1", new Uri(memory.Api.Address).Port);
        using var reader = new StreamReader(socket.GetStream());
        var status = reader.ReadLineAsync();
        var piece = new string(' ', PieceBytes);
        var length = isChunked ? "Transfer-Encoding: chunked" : $"Content-Length: {Pieces * PieceBytes}";
        var cut = await Record.ExceptionAsync(async () =>
        {
            await SendAsync($"PUT /v1/{route} HTTP/1.1\r\nHost: localhost\r\n{length}\r\n\r\n");
            for (var i = 0; i < Pieces; i++)
            {
                await SendAsync(isChunked ? $"{PieceBytes:x}\r\n{piece}\r\n" : piece);

                // A server that hangs up on unread bytes may destroy its own answer. So the sender pauses after 2 MB.
                await (i == 20 ? status.WaitAsync(Wait.Patience) : Task.CompletedTask);
            }
        });
        Assert.True(cut is null or IOException, $"{cut}");
        (await status)!.Is("HTTP/1.1 413 *");
        Assert.InRange(await taken.Task.WaitAsync(Wait.Patience), 1, 70_000_000);

        async Task SendAsync(string text) => await socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes(text));
    }

    private sealed class CountingTransport(IDuplexPipe inner) : PipeReader, IDuplexPipe
    {
        private ReadOnlySequence<byte> offered;

        public long TakenBytes { get; private set; }

        public PipeReader Input => this;

        public PipeWriter Output => inner.Output;

        public override async ValueTask<System.IO.Pipelines.ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            var result = await inner.Input.ReadAsync(cancellationToken);
            offered = result.Buffer;
            return result;
        }

        public override bool TryRead(out System.IO.Pipelines.ReadResult result)
        {
            var hasRead = inner.Input.TryRead(out result);
            offered = result.Buffer;
            return hasRead;
        }

        public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
        {
            TakenBytes += offered.Slice(0, consumed).Length;
            inner.Input.AdvanceTo(consumed, examined);
        }

        public override void CancelPendingRead() => inner.Input.CancelPendingRead();

        public override void Complete(Exception? exception = null) => inner.Input.Complete(exception);
    }
}
