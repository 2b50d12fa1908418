using System.Buffers;
using System.Collections.Immutable;

namespace MultiDc.Raft.Paxos;

/// <summary>
/// Messages and acceptors as bytes. Each begins with the version and its kind. Numbers are little-endian.
/// <code>
/// ballot   round (8), proposer (8)               state      number of ballots (1), the ballots, the value
/// 1 peek                                         4 promise  accepted ballot, state
/// 2 prepare  ballot                              5 accepted
/// 3 accept   ballot, reserves next (1), state    6 refusal  promised ballot
/// 7 acceptor  promised ballot, accepted ballot, state
/// </code>
/// </summary>
internal static class PaxosCodec
{
    private const byte Version = 1;

    /// <summary>Converts a request to bytes.</summary>
    public static byte[] Encode(AcceptorRequest request) => request switch
    {
        Prepare prepare => Write(2, [prepare.Ballot]),
        Accept accept => Write(3, [accept.Ballot], accept.State, accept.ReservesNext),
        _ => Write(1, []),
    };

    /// <summary>Converts a reply to bytes.</summary>
    public static byte[] Encode(AcceptorReply reply) => reply switch
    {
        Promise promise => Write(4, [promise.Accepted], promise.State),
        Refusal refusal => Write(6, [refusal.Promised]),
        _ => Write(5, []),
    };

    /// <summary>Converts an acceptor to bytes.</summary>
    public static byte[] Encode(Acceptor acceptor) => Write(7, [acceptor.Promised, acceptor.Accepted], acceptor.State);

    /// <summary>Reads an <see cref="AcceptorRequest"/>, an <see cref="AcceptorReply"/> or an <see cref="Acceptor"/>.</summary>
    /// <exception cref="CodecException">The bytes are none of that type, or have a later version.</exception>
    public static T Decode<T>(ReadOnlyMemory<byte> bytes)
        where T : class
    {
        var reader = new CodecReader(bytes);
        reader.Version(Version, "Paxos");
        object? read = reader.Byte() switch
        {
            1 => new Peek(),
            2 => new Prepare(ReadBallot(ref reader)),
            3 => new Accept(Ballot: ReadBallot(ref reader), ReservesNext: reader.Boolean(), State: ReadState(ref reader)),
            4 => new Promise(ReadBallot(ref reader), ReadState(ref reader)),
            5 => new Accepted(),
            6 => new Refusal(ReadBallot(ref reader)),
            7 => new Acceptor(ReadBallot(ref reader), ReadBallot(ref reader), ReadState(ref reader)),
            _ => null,
        };
        reader.End("Paxos");
        return read as T ?? throw new CodecException($"the bytes are no {typeof(T).Name}");
    }

    private static byte[] Write(byte kind, ReadOnlySpan<Ballot> ballots, RegisterState? state = null, bool? flag = null)
    {
        var output = new ArrayBufferWriter<byte>();
        output.Write([Version, kind]);
        Write(output, ballots);
        if (flag is { } isSet)
        {
            output.WriteByte(isSet ? (byte)1 : (byte)0);
        }

        if (state is not null)
        {
            output.WriteByte((byte)state.Recent.Length);
            Write(output, state.Recent.AsSpan());
            output.Write(state.Value.Span);
        }

        return output.WrittenSpan.ToArray();
    }

    private static void Write(ArrayBufferWriter<byte> output, ReadOnlySpan<Ballot> ballots)
    {
        foreach (var ballot in ballots)
        {
            output.WriteUInt64(ballot.Round);
            output.WriteUInt64(ballot.Proposer);
        }
    }

    private static Ballot ReadBallot(ref CodecReader reader) => new(reader.UInt64(), reader.UInt64());

    private static RegisterState ReadState(ref CodecReader reader)
    {
        var recent = ImmutableArray.CreateBuilder<Ballot>();
        for (int left = reader.Byte(); left > 0; left--)
        {
            recent.Add(ReadBallot(ref reader));
        }

        return new(reader.Bytes(reader.Remaining), recent.ToImmutable());
    }
}
