using System.Buffers;
using System.Buffers.Binary;
using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// The bytes of a command in the log. The number of bytes is in parentheses. Golden files ensure that the format does not change.
/// <code>
/// opening of a session   version (1), kind (1)
/// write, version 1       version (1), kind (1), session (8, little-endian), sequence (8), key length (4), key, the rest of the operation
/// write, version 2       the same, with the guard before the key: its name with its length (-1: no guard), and its token (8)
/// expiry of leases       version (1), kind (1), number of leases (4), for each its id (8) and the index of its last renewal (8)
/// write with the clock   version (1), kind (1), the shard's clock in milliseconds (8), a write from its version on
/// expiry of keys         version (1), kind (1), the shard's clock in milliseconds (8)
/// </code>
/// The rest of a put is its value with its length. A compare-and-set also has the expected value with its length, where -1 means absent.
/// Writes use version 1 if it can hold them.
/// </summary>
internal static partial class KeyValueCommandCodec
{
    private const byte FirstVersion = 1;
    private const byte LatestVersion = 2;

    // This is enough for some dozens of commands. An accepted command keeps the whole array in memory, including commands that were
    // rejected.
    private const int MaxBytesTogether = 16 * 1024;

    private enum Kind : byte
    {
        OpenSession = 1,
        Put = 2,
        Delete = 3,
        CompareAndSet = 4,

        // The kinds from here on need version 2.
        Add = 5,
        Append = 6,
        Max = 7,
        Batch = 8,

        // Only in a batch.
        Get = 9,
        ForgetGuard = 10,
        PutWithLease = 11,
        GrantLease = 12,
        KeepAlive = 13,
        RevokeLease = 14,

        // Only in a batch.
        Fence = 15,

        // Not a write of a session.
        ExpireLeases = 16,

        // Since release 0.3.0.
        GrantOwnedLease = 17,
        WriteWithClock = 18,
        ExpireKeys = 19,
        Prepare = 20,
        Finish = 21,
        Ask = 22,
        Decide = 23,
        ForgetDecisions = 24,

        // Since release 0.4.0. Only in a batch.
        DeletePrefix = 25,

        // Since release 0.4.0. Not a write of a session.
        Split = 26,

        // Since release 0.6.0.
        BatchWithLease = 27,
        BatchWithIndexes = 28,
        Track = 29,

        // Since release 0.7.0. Only in a batch.
        Patch = 30,
    }

    /// <summary>True if the command writes one key, and has neither a lease nor a time to live.</summary>
    public static bool IsOfOneKey(ReadOnlySpan<byte> payload) => payload is [_, >= (byte)Kind.Put and <= (byte)Kind.Max, ..];

    /// <summary>True if the command is a batch that neither grants a lease nor has a time to live.</summary>
    public static bool IsPlainBatch(ReadOnlySpan<byte> payload) => payload is [_, (byte)Kind.Batch or (byte)Kind.BatchWithIndexes, ..];

    /// <summary>True if the command has a <see cref="KeyValueCommand.ClockMilliseconds"/>.</summary>
    public static bool HasClock(ReadOnlySpan<byte> payload) =>
        payload is [LatestVersion, (byte)Kind.WriteWithClock or (byte)Kind.ExpireKeys, ..];

    /// <summary>A copy of such a command with another reading of the clock.</summary>
    public static ReadOnlyMemory<byte> WithClock(ReadOnlySpan<byte> payload, ulong milliseconds)
    {
        var copy = payload.ToArray();
        BinaryPrimitives.WriteUInt64LittleEndian(copy.AsSpan(VersionAndKind), milliseconds);
        return copy;
    }

    public static ReadOnlyMemory<byte> Encode(KeyValueCommand command)
    {
        // Allocate the exact length: the log keeps the memory, and a growing buffer would be copied repeatedly.
        var writer = new ArrayBufferWriter<byte>(LengthOf(command));
        Write(writer, command);
        return writer.WrittenMemory;
    }

    /// <summary>
    /// Encodes commands that arrive together. They share a few arrays, because the log keeps them for so long that the garbage collector
    /// would have to move each array.
    /// </summary>
    public static ReadOnlyMemory<byte>[] Encode(IReadOnlyList<KeyValueCommand> commands)
    {
        var encoded = new ReadOnlyMemory<byte>[commands.Count];
        for (var first = 0; first < commands.Count;)
        {
            var (after, bytes) = (first + 1, LengthOf(commands[first]));
            while (after < commands.Count && LengthOf(commands[after]) is var more && bytes + more <= MaxBytesTogether)
            {
                bytes += more;
                after++;
            }

            var writer = new ArrayBufferWriter<byte>(bytes);
            for (; first < after; first++)
            {
                var from = writer.WrittenCount;
                Write(writer, commands[first]);
                encoded[first] = writer.WrittenMemory[from..];
            }
        }

        return encoded;
    }

    private static void Write(ArrayBufferWriter<byte> writer, KeyValueCommand command)
    {
        if (command.ClockMilliseconds is { } clock)
        {
            writer.WriteByte(LatestVersion);
            writer.WriteByte((byte)(command is ExpireKeysCommand ? Kind.ExpireKeys : Kind.WriteWithClock));
            writer.WriteUInt64(clock);
            if (command is ExpireKeysCommand)
            {
                return;
            }
        }

        if (command is ExpireLeasesCommand expire)
        {
            WriteExpiry(writer, expire);
            return;
        }

        if (command is SplitCommand step)
        {
            WriteSplit(writer, step);
            return;
        }

        if (command is ForgetDecisionsCommand forget)
        {
            WriteForgetting(writer, forget);
            return;
        }

        if (command is not WriteCommand write)
        {
            writer.WriteByte(FirstVersion);
            writer.WriteByte((byte)Kind.OpenSession);
            return;
        }

        var kind = KindOf(write.Operation);
        var version = kind > Kind.CompareAndSet || write.Operation.Guard is not null ? LatestVersion : FirstVersion;
        writer.WriteByte(version);
        writer.WriteByte((byte)kind);
        writer.WriteUInt64(write.Session.Value);
        writer.WriteUInt64(write.Sequence.Value);
        if (version > FirstVersion)
        {
            WriteGuard(writer, write.Operation.Guard);
        }

        WriteOperation(writer, write.Operation);
    }

    /// <summary>Reads a command. Its parts share the payload's memory.</summary>
    /// <exception cref="FormatException">The bytes are not a command, or have a later version.</exception>
    public static KeyValueCommand Decode(ReadOnlyMemory<byte> payload)
    {
        var rest = payload;
        var version = FieldBytes.ReadByte(ref rest);
        if (version is not (FirstVersion or LatestVersion))
        {
            throw new FormatException($"a command of version {version}; this one reads {FirstVersion} and {LatestVersion}");
        }

        var kind = (Kind)FieldBytes.ReadByte(ref rest);
        if (kind == Kind.OpenSession && version == FirstVersion)
        {
            return OpenSessionCommand.Instance;
        }

        if (kind == Kind.ExpireLeases && version > FirstVersion)
        {
            return ReadExpiry(ref rest);
        }

        if (kind == Kind.ForgetDecisions && version > FirstVersion)
        {
            return ReadForgetting(ref rest);
        }

        if (kind == Kind.Split && version > FirstVersion)
        {
            return ReadSplit(ref rest);
        }

        if (HasClock(payload.Span))
        {
            var clock = FieldBytes.ReadUInt64(ref rest);
            return kind == Kind.ExpireKeys && rest.IsEmpty ? new ExpireKeysCommand(clock)
                : kind == Kind.WriteWithClock && !HasClock(rest.Span) && Decode(rest) is (WriteCommand or SplitCommand) and var write
                    ? write with { ClockMilliseconds = clock }
                : throw new FormatException($"{rest.Length} bytes after the clock in a command of kind {(byte)kind}");
        }

        if (kind is Kind.Get or Kind.Fence || (version == FirstVersion && kind > Kind.CompareAndSet))
        {
            throw new FormatException($"a command of version {version} and kind {(byte)kind}");
        }

        var session = new SessionId(FieldBytes.ReadUInt64(ref rest));
        var sequence = new SessionSequence(FieldBytes.ReadUInt64(ref rest));
        var guard = version > FirstVersion ? ReadGuard(ref rest) : null;
        var operation = ReadOperation(kind, ref rest);
        return rest.IsEmpty
            ? new WriteCommand(session, sequence, guard is null ? operation : operation with { Guard = guard })
            : throw new FormatException($"{rest.Length} bytes after a command");
    }
}
