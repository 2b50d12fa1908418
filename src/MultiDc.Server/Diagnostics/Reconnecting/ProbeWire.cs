using System.Buffers.Binary;

namespace MultiDc.Server.Diagnostics.Reconnecting;

/// <summary>Asks the silo at the other end of a new connection who it is.</summary>
/// <param name="Challenge">For the proof of its key.</param>
/// <param name="OpenSilo">The address of the silo at the other end of the caller's open connection.</param>
internal sealed record ProbeRequest(Guid Challenge, string OpenSilo);

/// <summary>Who a silo is.</summary>
/// <param name="System">Its <c>MultiDc:ClusterId</c>.</param>
/// <param name="Cluster">The ID of its Orleans cluster.</param>
/// <param name="Datacenter">Its datacenter.</param>
/// <param name="Address">Its address within its cluster.</param>
/// <param name="KnowsOpenSilo">True if <see cref="ProbeRequest.OpenSilo"/> is a living member of its cluster.</param>
/// <param name="Proof">See <see cref="Basics.SiloAuthenticator.Prove"/>.</param>
internal sealed record ProbeAnswer(string System, string Cluster, string Datacenter, string Address, bool KnowsOpenSilo, byte[] Proof);

/// <summary>
/// The messages of a link probe. They travel behind TLS and instead of Orleans' protocol, so the gateway registers no client.
/// <code>
/// message: "MDP", version (1), length of the rest (4, little-endian), request or answer
/// request: challenge (16), open silo
/// answer: system, cluster, datacenter, address, knows the open silo (1), proof (32)
/// </code>
/// A text is its length in 7-bit groups, and UTF-8. A malformed message throws <see cref="InvalidDataException"/>.
/// </summary>
internal static class ProbeWire
{
    public const int HeadBytes = 8;

    private const byte Version = 1;
    private const int MaxBodyBytes = 4096;
    private const int ChallengeBytes = 16;
    private const int ProofBytes = 32;

    /// <summary>Neither TLS nor Orleans begins with these bytes.</summary>
    public static ReadOnlySpan<byte> Mark => "MDP"u8;

    public static byte[] Encode(ProbeRequest request) => Write(writer =>
    {
        writer.Write(request.Challenge.ToByteArray());
        writer.Write(request.OpenSilo);
    });

    public static byte[] Encode(ProbeAnswer answer) => Write(writer =>
    {
        writer.Write(answer.System);
        writer.Write(answer.Cluster);
        writer.Write(answer.Datacenter);
        writer.Write(answer.Address);
        writer.Write(answer.KnowsOpenSilo);
        writer.Write(answer.Proof);
    });

    public static Task<ProbeRequest> ReadRequestAsync(Stream input, CancellationToken cancellationToken) => ReadAsync(
        input, static reader => new ProbeRequest(new(ReadBytes(reader, ChallengeBytes)), reader.ReadString()), cancellationToken);

    public static Task<ProbeAnswer> ReadAnswerAsync(Stream input, CancellationToken cancellationToken) => ReadAsync(
        input,
        static reader => new ProbeAnswer(
            reader.ReadString(), reader.ReadString(), reader.ReadString(), reader.ReadString(), reader.ReadBoolean(),
            ReadBytes(reader, ProofBytes)),
        cancellationToken);

    private static byte[] Write(Action<BinaryWriter> write)
    {
        using var body = new MemoryStream();
        using var writer = new BinaryWriter(body);
        write(writer);
        byte[] message = [.. Mark, Version, 0, 0, 0, 0, .. body.ToArray()];
        BinaryPrimitives.WriteInt32LittleEndian(message.AsSpan(sizeof(int)), (int)body.Length);
        return message;
    }

    // Bytes after the known fields are ignored, so that a later release can add fields.
    private static async Task<T> ReadAsync<T>(Stream input, Func<BinaryReader, T> read, CancellationToken cancellationToken)
    {
        var head = new byte[HeadBytes];
        await input.ReadExactlyAsync(head, cancellationToken);
        var length = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(sizeof(int)));
        if (!head.AsSpan().StartsWith(Mark) || head[Mark.Length] != Version || length is <= 0 or > MaxBodyBytes)
        {
            throw Malformed();
        }

        var body = new byte[length];
        await input.ReadExactlyAsync(body, cancellationToken);
        using var reader = new BinaryReader(new MemoryStream(body));
        try
        {
            return read(reader);
        }
        catch (Exception exception) when (exception is IOException or FormatException)
        {
            throw Malformed();
        }
    }

    private static byte[] ReadBytes(BinaryReader reader, int count)
    {
        var bytes = new byte[count];
        reader.BaseStream.ReadExactly(bytes);
        return bytes;
    }

    private static InvalidDataException Malformed() => new("the other end is not a MultiDc silo");
}
