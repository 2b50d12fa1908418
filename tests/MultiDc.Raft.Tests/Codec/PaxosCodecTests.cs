using CsCheck;
using MultiDc.Raft.Paxos;

namespace MultiDc.Raft.Tests;

/// <summary>The bytes of Paxos, frozen. They are on the wire and on acceptors' disks: add a version, do not change them.</summary>
public sealed class PaxosCodecTests
{
    private const string LowHex = "2c01000000000000" + "1032547698badcfe";
    private const string HighHex = "0807060504030201" + "0700000000000000";
    private const string StateHex = "02" + LowHex + HighHex + "6869";

    private static readonly Ballot Low = new(300, 0xFEDC_BA98_7654_3210);
    private static readonly Ballot High = new(0x0102_0304_0506_0708, 7);
    private static readonly RegisterState State = new("hi"u8.ToArray(), [Low, High]);

    private static readonly Dictionary<string, object> Golden = new()
    {
        ["0101"] = new Peek(),
        ["0102" + LowHex] = new Prepare(Low),
        ["0103" + HighHex + "01" + StateHex] = new Accept(High, State, ReservesNext: true),
        ["0103" + LowHex + "00" + "00"] = new Accept(Low, RegisterState.Initial, ReservesNext: false),
        ["0104" + HighHex + StateHex] = new Promise(High, State),
        ["0105"] = new Accepted(),
        ["0106" + HighHex] = new Refusal(High),
        ["0107" + HighHex + LowHex + StateHex] = new Acceptor(High, Low, State),
    };

    private static readonly Gen<Ballot> AnyBallot = Gen.Select(Gen.ULong, Gen.ULong, static (round, number) => new Ballot(round, number));

    private static readonly Gen<object> AnyMessage = Gen.Select(
        Gen.Int[0, 4], AnyBallot, AnyBallot, Gen.Bool, Gen.Byte.Array[0, 100], AnyBallot.Array[0, RegisterState.MaxRecent],
        static (kind, one, other, flag, value, recent) => kind switch
        {
            0 => new Prepare(one),
            1 => new Accept(one, new(value, [.. recent]), flag),
            2 => new Promise(one, new(value, [.. recent])),
            3 => new Refusal(one),
            _ => (object)new Acceptor(one, other, new(value, [.. recent])),
        });

    [Fact]
    [Trait("Check", "true")]
    public void Messages_and_acceptors_keep_their_bytes() => Assert.All(Golden, static golden =>
    {
        Assert.Equal(golden.Key, Convert.ToHexStringLower(Encode(golden.Value)));
        Assert.Equal(Describe(golden.Value), Describe(PaxosCodec.Decode<object>(Convert.FromHexString(golden.Key))));
    });

    [Fact]
    [Trait("Check", "true")]
    public void Every_message_type_has_golden_bytes() => Assert.All(
        typeof(Acceptor).Assembly.GetTypes()
            .Where(static type => type.IsSubclassOf(typeof(AcceptorRequest)) || type.IsSubclassOf(typeof(AcceptorReply))),
        static type => Assert.Contains(Golden.Values, type.IsInstanceOfType));

    [Fact]
    public void What_is_written_is_read() =>
        AnyMessage.Sample(static message => Assert.Equal(Describe(message), Describe(PaxosCodec.Decode<object>(Encode(message)))));

    [Fact]
    public void Damaged_bytes_are_refused_or_read_as_what_they_say() =>
        Gen.Select(AnyMessage, Gen.Int[0, 60], Gen.Byte, Gen.Int[0, 120]).Sample(
            static (message, at, flipped, cut) =>
            {
                var bytes = Encode(message);
                bytes[at % bytes.Length] ^= flipped;
                bytes = bytes[..^(cut % bytes.Length)];
                var thrown = Record.Exception(() => Assert.Equal(bytes, Encode(PaxosCodec.Decode<object>(bytes))));
                Assert.True(thrown is null or CodecException, thrown?.ToString());
            },
            iter: 2000);

    [Theory]
    [InlineData("")]
    [InlineData("0201")]
    [InlineData("0108")]
    [InlineData("010100")]
    [InlineData("0105")]
    [InlineData("0103" + LowHex + "02" + "00")]
    [InlineData("0103" + LowHex + "01" + "02" + LowHex)]
    public void What_is_no_request_of_this_version_is_refused(string hex) =>
        Assert.Throws<CodecException>(() => PaxosCodec.Decode<AcceptorRequest>(Convert.FromHexString(hex)));

    private static byte[] Encode(object message) => message switch
    {
        AcceptorRequest request => PaxosCodec.Encode(request),
        AcceptorReply reply => PaxosCodec.Encode(reply),
        _ => PaxosCodec.Encode((Acceptor)message),
    };

    // Records compare their memory and arrays by reference.
    private static string Describe(object message) => message switch
    {
        Accept accept => $"accept {accept.Ballot} {accept.ReservesNext} {Describe(accept.State)}",
        Promise promise => $"promise {promise.Accepted} {Describe(promise.State)}",
        Acceptor acceptor => $"acceptor {acceptor.Promised} {acceptor.Accepted} {Describe(acceptor.State)}",
        RegisterState state => $"{string.Join(',', state.Recent)} {Convert.ToHexString(state.Value.Span)}",
        _ => $"{message}",
    };
}
