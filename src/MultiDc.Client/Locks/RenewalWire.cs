using System.Buffers.Binary;
using System.Text;
using MultiDc.Grains;

namespace MultiDc.Client.Locks;

/// <summary>A lock whose lease is to be renewed.</summary>
/// <param name="Group">Its keyspace, see <see cref="Ring.KeyspaceDescriptor.Group"/>.</param>
/// <param name="Key">Its key.</param>
/// <param name="Lease">Its lease.</param>
/// <param name="Token">The revision that wrote the key.</param>
internal sealed record RenewedLock(string Group, string Key, LeaseId Lease, Revision Token);

/// <summary>Asks a silo to renew leases for the caller.</summary>
internal sealed record RenewalRequest(string ClusterId, byte[] Ticket, TimeSpan Timeout, RenewedLock[] Locks);

/// <summary>What a silo has found out about some locks.</summary>
internal enum RenewalOutcome : byte
{
    /// <summary>No further answer follows.</summary>
    End = 0,

    /// <summary>Their leases were renewed.</summary>
    Renewed = 1,

    /// <summary>Their leases have ended, or their keys were changed. This can follow <see cref="Renewed"/>.</summary>
    Gone = 2,

    /// <summary>The renewal was rejected, or its outcome is unknown.</summary>
    Failed = 3,
}

/// <summary>One of the answers to a request. It names locks by their positions there.</summary>
internal sealed record RenewalAnswer(RenewalOutcome Outcome, int[] Positions, string Detail = "");

/// <summary>
/// The messages of a direct renewal. Pure. Numbers are little-endian. Texts, bytes and lists begin with their length (4).
/// <code>
/// message: "MDL", version (1), length of the rest (4), request or answer
/// request: system, ticket, time limit in ms (4), list of: group, key, lease (8), token (8)
/// answer: outcome (1), list of positions (4), detail
/// </code>
/// What is not well formed throws <see cref="InvalidDataException"/>.
/// </summary>
internal static class RenewalWire
{
    public const int HeadBytes = 8;
    public const int MaxTimeoutMs = 10_000;

    private const byte Version = 1;
    private const int MaxBodyBytes = 2 * 1024 * 1024;

    /// <summary>Neither TLS nor Orleans begins so.</summary>
    public static ReadOnlySpan<byte> Mark => "MDL"u8;

    public static int BodyBytesOf(ReadOnlySpan<byte> head) =>
        head.StartsWith(Mark) && head[Mark.Length] == Version
        && BinaryPrimitives.ReadInt32LittleEndian(head[sizeof(int)..]) is > 0 and <= MaxBodyBytes and var length
            ? length
            : throw new InvalidDataException("the other end refuses the connection, or runs another release");

    public static byte[] Encode(RenewalRequest request) => Write(writer =>
    {
        WriteText(writer, request.ClusterId);
        writer.Write(request.Ticket.Length);
        writer.Write(request.Ticket);
        writer.Write((int)request.Timeout.TotalMilliseconds);
        writer.Write(request.Locks.Length);
        foreach (var one in request.Locks)
        {
            WriteText(writer, one.Group);
            WriteText(writer, one.Key);
            writer.Write(one.Lease.Value);
            writer.Write(one.Token.Value);
        }
    });

    public static byte[] Encode(RenewalAnswer answer) => Write(writer =>
    {
        writer.Write((byte)answer.Outcome);
        writer.Write(answer.Positions.Length);
        Array.ForEach(answer.Positions, writer.Write);
        WriteText(writer, answer.Detail);
    });

    public static RenewalRequest DecodeRequest(byte[] body) => Read(body, static reader => new RenewalRequest(
        ReadText(reader), ReadBytes(reader), TimeSpan.FromMilliseconds(ReadNumber(reader, MaxTimeoutMs)),
        ReadList(reader, () => new RenewedLock(ReadText(reader), ReadText(reader), new(reader.ReadUInt64()), new(reader.ReadUInt64())))));

    public static RenewalAnswer DecodeAnswer(byte[] body, int lockCount) => Read(body, reader => new RenewalAnswer(
        (RenewalOutcome)reader.ReadByte() is <= RenewalOutcome.Failed and var outcome ? outcome : throw Damaged(),
        ReadList(reader, () => ReadNumber(reader, lockCount - 1)), ReadText(reader)));

    private static byte[] Write(Action<BinaryWriter> write)
    {
        using var body = new MemoryStream();
        using var writer = new BinaryWriter(body);
        write(writer);
        byte[] message = [.. Mark, Version, 0, 0, 0, 0, .. body.ToArray()];
        BinaryPrimitives.WriteInt32LittleEndian(message.AsSpan(sizeof(int)), (int)body.Length);
        return message;
    }

    private static void WriteText(BinaryWriter writer, string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }

    private static T Read<T>(byte[] body, Func<BinaryReader, T> read)
    {
        using var reader = new BinaryReader(new MemoryStream(body));
        try
        {
            var message = read(reader);
            return reader.BaseStream.Position == body.Length ? message : throw Damaged();
        }
        catch (EndOfStreamException)
        {
            throw Damaged();
        }
    }

    private static T[] ReadList<T>(BinaryReader reader, Func<T> read) =>
        [.. Enumerable.Range(0, ReadNumber(reader, LeaseLimits.MaxLeasesOfCall)).Select(_ => read())];

    private static string ReadText(BinaryReader reader) => Encoding.UTF8.GetString(ReadBytes(reader));

    private static byte[] ReadBytes(BinaryReader reader) =>
        reader.ReadBytes(ReadNumber(reader, reader.BaseStream.Length - reader.BaseStream.Position - sizeof(int)));

    private static int ReadNumber(BinaryReader reader, long max) =>
        reader.ReadInt32() is >= 0 and var number && number <= max ? number : throw Damaged();

    private static InvalidDataException Damaged() => new("a message of a direct renewal is damaged");
}
