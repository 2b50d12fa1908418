using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Bulk;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Tests.Bulk;

/// <summary>The bytes of frame pieces and paced connections, which other releases read and write.</summary>
[Trait("Check", "true")]
public sealed class BulkWireTests : IDuplexPipe
{
    private const string Mark = "4D444201";

    private readonly Pipe received = new();
    private readonly Pipe sent = new();

    PipeReader IDuplexPipe.Input => received.Reader;

    PipeWriter IDuplexPipe.Output => sent.Writer;

    private DefaultConnectionContext Connection => new() { Transport = this };

    [Fact]
    public void A_piece_keeps_its_format() =>
        Assert.Equal("02" + "0700000000000000" + "04000000" + "01000000" + "6263", Convert.ToHexString(FramePieces.Cut("abcd"u8, 7, 1, 2)));

    [Fact]
    public Task A_full_window_holds_back_data_but_not_confirmations() => PacedConnection.OpenAsync(Connection, async paced =>
    {
        await paced.Transport.Output.WriteAsync(new byte[(16 * 1024) + 1]);
        await ExpectAsync(sent.Reader, Mark + string.Concat(Enumerable.Repeat("00080000" + new string('0', 4096), 8)));
        await ReceiveAsync("02000000" + "AB");
        await ExpectAsync(paced.Transport.Input, "AB");
        await ReceiveAsync("CD");
        await ExpectAsync(sent.Reader, "FFFFFFFF");
        await ReceiveAsync("FEFFFFFF");
        await ExpectAsync(sent.Reader, "01000000" + "00");
    }, new FakeTimeProvider());

    [Theory]
    [InlineData("00000000")]
    [InlineData("FFFFFFFF")]
    [InlineData("01001000")]
    public async Task An_invalid_record_ends_the_connection(string record)
    {
        await ReceiveAsync(Mark + record);
        await received.Writer.CompleteAsync();
        await Assert.ThrowsAsync<InvalidDataException>(() =>
            PacedConnection.AcceptAsync(Connection, static paced => paced.Transport.Input.ReadAsync().AsTask(), new FakeTimeProvider()));
    }

    private static async Task ExpectAsync(PipeReader reader, string hex)
    {
        var read = await reader.ReadAtLeastAsync(hex.Length / 2).AsTask().WaitAsync(MultiDcTestCluster.Patience);
        Assert.Equal(hex, Convert.ToHexString(read.Buffer.ToArray()));
        reader.AdvanceTo(read.Buffer.End);
    }

    private async Task ReceiveAsync(string hex) => await received.Writer.WriteAsync(Convert.FromHexString(hex));
}
