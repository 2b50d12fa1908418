using System.Buffers;
using MultiDc.Grains;
using MultiDc.Storage;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// The rows of transactions. Attempts, parts and participants are written as in commands, also in the keys of rows.
/// <code>
/// 0x20 0 (8)     the mark: version 3 (1)
/// 0x50 attempt   intent: version (1), the index of its prepare (8), the part
/// 0x51 attempt   decision: version (1), the participants
/// </code>
/// The mark is stored among the sessions, so that a program that does not know intents stops instead of ignoring them.
/// </summary>
internal static partial class StateRows
{
    private const byte IntentPrefix = 0x50;
    private const byte DecisionPrefix = 0x51;
    private const byte MarkVersion = 3;
    private const int MaxScratchBytes = 4096;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? scratch;

    /// <summary>The row that says that the shard has taken part in a transaction. No session has the number 0.</summary>
    public static readonly ReadOnlyMemory<byte> TransactionMarkKey = SessionKey(default);

    public static readonly ReadOnlyMemory<byte> TransactionMark = new byte[] { MarkVersion };

    /// <summary>The start of the rows of intents and decisions.</summary>
    public static readonly ReadOnlyMemory<byte> FirstIntent = new byte[] { IntentPrefix };

    /// <summary>The end of the rows of intents and decisions.</summary>
    public static readonly ReadOnlyMemory<byte> AfterDecisions = new byte[] { DecisionPrefix + 1 };

    public static bool IsTransactionMark(StateRow row) =>
        row.Key.Span.SequenceEqual(TransactionMarkKey.Span) && row.Value.Span.SequenceEqual(TransactionMark.Span);

    public static bool IsIntentRow(ReadOnlySpan<byte> row) => row is [IntentPrefix, ..];

    public static bool IsDecisionRow(ReadOnlySpan<byte> row) => row is [DecisionPrefix, ..];

    public static ReadOnlyMemory<byte> IntentKey(AttemptId attempt) =>
        Written(IntentPrefix, attempt, KeyValueCommandCodec.WriteAttempt);

    public static ReadOnlyMemory<byte> DecisionKey(AttemptId attempt) =>
        Written(DecisionPrefix, attempt, KeyValueCommandCodec.WriteAttempt);

    public static AttemptId AttemptOfRow(ReadOnlyMemory<byte> row)
    {
        var rest = row[1..];
        return Whole(KeyValueCommandCodec.ReadAttempt(ref rest), rest);
    }

    public static ReadOnlyMemory<byte> EncodeIntent(LogIndex preparedAt, BatchOperation part) =>
        Written(Version, (preparedAt, part), static (writer, intent) =>
        {
            writer.WriteUInt64(intent.preparedAt.Value);
            KeyValueCommandCodec.WritePart(writer, intent.part);
        });

    public static (LogIndex PreparedAt, BatchOperation Part) DecodeIntent(ReadOnlyMemory<byte> row)
    {
        CheckVersion(row.Span, 1);
        var rest = row[1..];
        return Whole((new LogIndex(FieldBytes.ReadUInt64(ref rest)), KeyValueCommandCodec.ReadPart(ref rest)), rest);
    }

    public static ReadOnlyMemory<byte> Encode(Decision decision) =>
        Written(Version, decision.Participants, KeyValueCommandCodec.WriteShards);

    public static Decision DecodeDecision(StateRow row)
    {
        CheckVersion(row.Value.Span, 1);
        var rest = row.Value[1..];
        return Whole(new Decision(AttemptOfRow(row.Key), KeyValueCommandCodec.ReadShards(ref rest)), rest);
    }

    private static T Whole<T>(T read, ReadOnlyMemory<byte> rest) =>
        rest.IsEmpty ? read : throw new FormatException($"{rest.Length} bytes after a row of a transaction");

    // Stores keep the array, so it has the exact length.
    private static byte[] Written<T>(byte first, T content, Action<ArrayBufferWriter<byte>, T> write)
    {
        var writer = scratch ?? new(MaxScratchBytes);
        writer.ResetWrittenCount();
        writer.WriteByte(first);
        write(writer, content);
        scratch = writer.Capacity <= MaxScratchBytes ? writer : null;
        return writer.WrittenSpan.ToArray();
    }
}
