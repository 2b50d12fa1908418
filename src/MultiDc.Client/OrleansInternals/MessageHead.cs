using System.Buffers.Binary;
using System.Numerics;
using System.Text;

namespace MultiDc.Client.OrleansInternals;

/// <summary>
/// Reads the beginning of a message of Orleans, which says who sends it and to whom. Pure. Orleans 10.4 writes:
/// <code>
/// flags (4, little-endian), number (8), id of the sender, id of the receiver, length and address of each one's silo,
///   and depending on the flags: time to live (4), interface (like a type), and more that the server's MessageScan describes
/// id: type, key. Each of them: length (1 to 5), and if that is not 0: hash (4), bytes
/// </code>
/// </summary>
internal static partial class MessageHead
{
    /// <summary>
    /// The greatest number of bytes that are read. The sender and the receiver's type are in them if the client is honest. The key of an
    /// application's grain may be longer.
    /// </summary>
    public const int MaxBytes = 512;

    public const uint HasContext = 1 << 4;
    public const uint HasVersion = 1 << 5;
    public const uint HasInterface = 1 << 6;
    public const uint HasCacheUpdates = 1 << 7;
    public const uint HasTimeToLive = 1 << 8;

    private const int SenderAt = 12;
    private const int HashBytes = 4;
    private const uint Request = 1;
    private const uint Response = 2;

    /// <summary>Finds out why a client may not send a message.</summary>
    /// <param name="head">The first bytes of the message, at most <see cref="MaxBytes"/>.</param>
    /// <param name="own">The types of MultiDc's grains.</param>
    /// <param name="hasStreams">True if clients may subscribe to Orleans' streams.</param>
    /// <returns>The reason. Null if it may.</returns>
    public static string? FindProblem(ReadOnlySpan<byte> head, IReadOnlyList<byte[]> own, bool hasStreams)
    {
        var rest = head.Length > SenderAt ? head[SenderAt..] : default;
        if (!TryTake(ref rest, out var senderType) || !TryTake(ref rest, out var senderKey))
        {
            return "the message has no sender. Does this silo know the version of Orleans?";
        }

        if (!IsClient(senderType, senderKey))
        {
            return "the message names a silo or a grain as its sender";
        }

        // Silos recognize an answer only by its number and its receiver. So a client could answer for another silo. An observer, which an
        // application has in its clients, answers the application's grains. A subscriber to a stream answers the agent that brings its
        // events.
        return ((BinaryPrimitives.ReadUInt32LittleEndian(head) >> 16) & 0xF) != Response ? null
            : !TryTake(ref rest, out var type)
                || (IsOfSystem(type, rest, own) && !(hasStreams && type.SequenceEqual("sys.svc.stream.agent"u8)))
                ? "the message answers a question that no client was asked"
            : null;
    }

    /// <summary>True if the message calls one of these grain interfaces.</summary>
    public static bool IsCallOf(ReadOnlySpan<byte> head, IReadOnlyList<byte[]> interfaces)
    {
        var rest = head.Length > SenderAt ? head[SenderAt..] : default;
        if (!TryTake(ref rest, out _) || !TryTake(ref rest, out _) || !TryTake(ref rest, out _) || !TryTake(ref rest, out _)
            || !TryTake(ref rest, out _, hashBytes: 0) || !TryTake(ref rest, out _, hashBytes: 0) || rest.Length < sizeof(int))
        {
            return false;
        }

        var flags = BinaryPrimitives.ReadUInt32LittleEndian(head);
        rest = (flags & HasTimeToLive) != 0 ? rest[sizeof(int)..] : rest;
        return (flags & HasInterface) != 0 && TryTake(ref rest, out var called) && IsOwn(called, interfaces);
    }

    /// <summary>A whole message with the number and the sender of a request, and another body. Null if nobody awaits an answer.</summary>
    public static byte[]? ReplaceRequest(ReadOnlySpan<byte> head, byte[] body)
    {
        var rest = head.Length > SenderAt ? head[SenderAt..] : default;
        if (!TryTake(ref rest, out _) || !TryTake(ref rest, out _)
            || ((BinaryPrimitives.ReadUInt32LittleEndian(head) >> 16) & 0xF) != Request)
        {
            return null;
        }

        // The receiver's type and key, and both silos, are empty. Orleans writes a length of zero as 1.
        ReadOnlySpan<byte> empty = [1, 1, 1, 1];
        var kept = head[..^rest.Length];
        byte[] message = [.. new byte[2 * sizeof(int)], .. kept, .. empty, .. body];
        BinaryPrimitives.WriteInt32LittleEndian(message, kept.Length + empty.Length);
        BinaryPrimitives.WriteInt32LittleEndian(message.AsSpan(sizeof(int)), body.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(message.AsSpan(2 * sizeof(int)), Request << 16);
        return message;
    }

    /// <summary>The key of the client that has sent a message. Null if it names no client.</summary>
    public static string? FindClient(ReadOnlySpan<byte> head)
    {
        var rest = head.Length > SenderAt ? head[SenderAt..] : default;
        return TryTake(ref rest, out var type) && TryTake(ref rest, out var key) && IsClient(type, key)
            ? Encoding.UTF8.GetString(key) : null;
    }

    /// <summary>False if the receiver is one of MultiDc's grains or a silo's service. Otherwise it belongs to the application.</summary>
    public static bool IsForApplication(ReadOnlySpan<byte> head, IReadOnlyList<byte[]> own) =>
        !TryFindReceiver(head, out var type) || !IsForEveryUser(type, own);

    /// <summary>The same, but also false if the receiver is not in these bytes, because a long sender can hide any receiver.</summary>
    public static bool IsCertainlyForApplication(ReadOnlySpan<byte> head, IReadOnlyList<byte[]> own) =>
        TryFindReceiver(head, out var type) && !IsForEveryUser(type, own);

    private static bool TryFindReceiver(ReadOnlySpan<byte> head, out ReadOnlySpan<byte> type)
    {
        type = default;
        var rest = head.Length > SenderAt ? head[SenderAt..] : default;
        return TryTake(ref rest, out _) && TryTake(ref rest, out _) && TryTake(ref rest, out type);
    }

    private static bool IsForEveryUser(ReadOnlySpan<byte> type, IReadOnlyList<byte[]> own) =>
        IsOwn(type, own) || type.StartsWith("sys.svc."u8);

    private static bool IsClient(ReadOnlySpan<byte> type, ReadOnlySpan<byte> key) =>
        type.StartsWith("sys.client"u8) && !key.StartsWith("hosted-"u8);

    private static bool IsOfSystem(ReadOnlySpan<byte> type, ReadOnlySpan<byte> rest, IReadOnlyList<byte[]> own) =>
        IsOwn(type, own) || (type.StartsWith("sys."u8) && !(TryTake(ref rest, out var key) && IsClient(type, key)));

    private static bool IsOwn(ReadOnlySpan<byte> type, IReadOnlyList<byte[]> own)
    {
        foreach (var one in own)
        {
            if (type.SequenceEqual(one))
            {
                return true;
            }
        }

        return false;
    }

    private static bool TryTake(scoped ref ReadOnlySpan<byte> rest, out ReadOnlySpan<byte> part, int hashBytes = HashBytes)
    {
        part = default;
        if (rest.IsEmpty)
        {
            return false;
        }

        // The zeros at the end of the first byte say how many bytes follow it.
        var size = BitOperations.TrailingZeroCount(rest[0]) + 1;
        if (size > sizeof(int) || rest.Length < size)
        {
            return false;
        }

        var length = 0;
        for (var i = size - 1; i >= 0; i--)
        {
            length = (length << 8) | rest[i];
        }

        length = (int)((uint)length >> size);
        rest = rest[size..];
        if (length == 0)
        {
            return true;
        }

        if (rest.Length < hashBytes + length)
        {
            return false;
        }

        part = rest.Slice(hashBytes, length);
        rest = rest[(hashBytes + length)..];
        return true;
    }
}
