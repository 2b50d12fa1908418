using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using MultiDc.Server.OrleansInternals;

namespace MultiDc.Server.Tests.OrleansInternals;

public sealed class DevelopmentGatewayTests
{
    [Fact]
    public async Task Only_the_id_of_a_whole_preamble_changes_however_the_bytes_arrive()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            byte[] Some() => [.. Enumerable.Range(0, random.Next(60)).Select(_ => (byte)random.Next(256))];
            var (fields, messages) = (Some(), Some());
            byte[] With(byte[] id) => [(byte)(fields.Length + id.Length + 1), 0, 0, 0, .. fields, .. id, 0xE0, .. messages];
            var (other, own) = (With([15, .. "default"u8]), With([7, .. "dc1"u8]));
            var sent = (seed % 4) switch { 0 => other, 1 => own, 2 => other[..random.Next(other.Length - messages.Length)], _ => Some() };

            var (input, output) = (new Pipe(new(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false)), new Pipe());
            await using var connection = new DefaultConnectionContext { Transport = new Ends(input.Reader, output.Writer) };
            using var received = new MemoryStream();
            var running = DevelopmentGateway.RunAsync(connection, inner => inner.Transport.Input.CopyToAsync(received), "dc1", "default");
            foreach (var piece in sent.Chunk(random.Next(1, 20)))
            {
                await input.Writer.WriteAsync(piece);
            }

            await input.Writer.CompleteAsync();
            await running;
            Assert.Equal((seed, Convert.ToHexString(sent == other ? own : sent)), (seed, Convert.ToHexString(received.ToArray())));
        }
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
