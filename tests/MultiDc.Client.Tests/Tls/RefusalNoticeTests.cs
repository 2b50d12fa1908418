using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Tls;

namespace MultiDc.Client.Tests.Tls;

/// <summary>The last words of an end that refuses a connection, and how the other end finds them.</summary>
public sealed class RefusalNoticeTests
{
    private const string Golden = "MultiDc refuses: your certificate is for 'ann'\n";

    /// <summary>Silos and clients of different versions send each other these bytes.</summary>
    [Fact]
    [Trait("Check", "true")]
    public void Its_bytes_do_not_change() =>
        Assert.Equal(Golden, Encoding.UTF8.GetString(RefusalNotice.Encode("your certificate is for 'ann'")));

    [Fact]
    public async Task Reading_a_notice_fails_with_its_reason_however_it_arrives()
    {
        var bytes = Encoding.UTF8.GetBytes(Golden);
        for (var first = 1; first < bytes.Length; first++)
        {
            var pipe = new Pipe();
            var reading = new NoticeReader(pipe.Reader).ReadAsync();
            await pipe.Writer.WriteAsync(bytes.AsMemory(0, first));
            await pipe.Writer.WriteAsync(bytes.AsMemory(first));
            var refusal = await Assert.ThrowsAsync<TlsException>(reading.AsTask);
            Assert.Equal("it refuses this connection: your certificate is for 'ann'", refusal.Message);
        }
    }

    [Theory]
    [InlineData(new byte[] { 77, 0, 0, 0, 1 })] // Orleans: a length of 77, which is 'M'
    [InlineData(new byte[] { 0x16, 3, 3, 0, 1 })]
    public async Task Everything_else_is_read_as_it_is(byte[] bytes)
    {
        var pipe = new Pipe();
        var reader = new NoticeReader(pipe.Reader);
        var reading = reader.ReadAsync();
        await pipe.Writer.WriteAsync(bytes.AsMemory(0, 1));
        await pipe.Writer.WriteAsync(bytes.AsMemory(1));
        var read = await reading;
        while (read.Buffer.Length < bytes.Length)
        {
            reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            read = await reader.ReadAsync();
        }

        Assert.Equal(bytes, read.Buffer.ToArray());
    }

    [Fact]
    public void A_notice_cannot_deceive_whoever_reads_it()
    {
        var shown = RefusalNotice.Decode(new(RefusalNotice.Encode("a\u001b[2Jb\u202Ec\nd")));
        Assert.Equal("a [2Jb c d", shown);
        Assert.Equal(RefusalNotice.MaxBytes, RefusalNotice.Encode(new('x', 5000)).Length);
    }

    [Fact]
    public async Task Who_says_nothing_is_not_kept()
    {
        var time = new FakeTimeProvider();
        var deciding = FirstBytes.AreTlsAsync(new Pipe().Reader, time);
        Assert.False(deciding.IsCompleted);
        time.Advance(FirstBytes.Patience);
        Assert.Null(await deciding);
    }

    [Theory]
    [InlineData(new byte[] { 0x16, 3, 1, 2 }, true)]
    [InlineData(new byte[] { 0x16, 3, 3 }, true)]
    [InlineData(new byte[] { 0x16, 3, 0, 0 }, false)] // Orleans: a length of 790
    [InlineData(new byte[] { 60, 0, 0, 0 }, false)]
    [InlineData(new byte[] { 0x16, 3 }, null)]
    public async Task The_first_bytes_tell_whether_a_connection_uses_TLS_and_stay_there(byte[] bytes, bool? expected)
    {
        var pipe = new Pipe();
        var deciding = FirstBytes.AreTlsAsync(pipe.Reader, TimeProvider.System);
        foreach (var one in bytes)
        {
            await pipe.Writer.WriteAsync(new[] { one });
        }

        await pipe.Writer.CompleteAsync();
        Assert.Equal(expected, await deciding);
        Assert.Equal(bytes, (await pipe.Reader.ReadAsync()).Buffer.ToArray());
    }
}
