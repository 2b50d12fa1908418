using System.Net;
using System.Net.Sockets;
using MultiDc.Client.Locks;

namespace MultiDc.Server.Tests.Locks;

public sealed class RenewalWireTests
{
    private const string GoldenRequest = "4D444C012C000000" + "0100000073" + "0100000009" + "64000000" + "01000000"
        + "0100000067" + "010000006B" + "0200000000000000" + "0300000000000000";

    private const string GoldenAnswer = "4D444C010E000000" + "03" + "0100000004000000" + "0100000078";

    private static readonly RenewalRequest Request = new("s", [9], TimeSpan.FromMilliseconds(100), [new("g", "k", new(2), new(3))]);

    [Fact]
    [Trait("Check", "true")]
    public void The_bytes_of_version_1_stay()
    {
        Assert.Equal(GoldenRequest, Convert.ToHexString(RenewalWire.Encode(Request)));
        Assert.Equal(GoldenAnswer, Convert.ToHexString(RenewalWire.Encode(new RenewalAnswer(RenewalOutcome.Failed, [4], "x"))));
        Assert.Throws<InvalidDataException>(() => RenewalWire.BodyBytesOf(Convert.FromHexString("4D444C0201000000")));
        Assert.Throws<InvalidDataException>(() => RenewalWire.BodyBytesOf(Convert.FromHexString("4D444C0101002000")));
        var ofFifthLock = Convert.FromHexString(GoldenAnswer)[RenewalWire.HeadBytes..];
        Assert.Throws<InvalidDataException>(() => RenewalWire.DecodeAnswer(ofFifthLock, lockCount: 4));
    }

    [Theory]
    [InlineData(GoldenRequest)]
    [InlineData(GoldenAnswer)]
    public void A_changed_message_is_read_as_it_stands_or_refused(string golden)
    {
        var read = 0;
        for (var seed = 0; seed < 500; seed++)
        {
            var (random, body) = (new Random(seed), Convert.FromHexString(golden)[RenewalWire.HeadBytes..]);
            body[random.Next(body.Length)] = (byte)random.Next(128);
            Array.Resize(ref body, body.Length + random.Next(-1, 2));
            byte[] again = [];
            var refusal = Record.Exception(() => again = golden == GoldenRequest
                ? RenewalWire.Encode(RenewalWire.DecodeRequest(body))
                : RenewalWire.Encode(RenewalWire.DecodeAnswer(body, 5)));
            read += refusal is null ? 1 : 0;
            Assert.True(refusal is InvalidDataException || again.Skip(RenewalWire.HeadBytes).SequenceEqual(body), $"seed {seed}");
        }

        Assert.InRange(read, 1, 499);
    }

    [Fact]
    public async Task A_silo_that_says_nothing_is_given_up()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var asking = Task.Run(() => Record.Exception(
            () => DirectRenewal.Ask(new((IPEndPoint)silent.LocalEndpoint, "s", null, null), Request, static _ => { })));
        Assert.True(await asking.WaitAsync(TimeSpan.FromMinutes(1)) is IOException or SocketException or ObjectDisposedException);
    }
}
