using System.Buffers;
using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// The steps of transactions. The number of bytes is in parentheses. Each has an empty key, and then its attempt: the decider (4), the term
/// (8) and the number (8). A part is a batch with its key. Then follows:
/// <code>
/// prepare   the part
/// finish    1 for a commit or else 0 (1)
/// ask       nothing
/// decide    the part, the number of participants (4), each (4), the vote (1), the carried results as an answer with its length
/// </code>
/// The command that forgets decisions is version (1), kind (1), the number of attempts (4), and each attempt.
/// </summary>
internal static partial class KeyValueCommandCodec
{
    private const int AttemptBytes = Length + (2 * Number);

    public static void WriteAttempt(ArrayBufferWriter<byte> writer, AttemptId attempt)
    {
        writer.WriteInt32(attempt.Decider);
        writer.WriteUInt64(attempt.Term);
        writer.WriteUInt64(attempt.Number);
    }

    public static AttemptId ReadAttempt(ref ReadOnlyMemory<byte> rest) =>
        new(FieldBytes.ReadInt32(ref rest), FieldBytes.ReadUInt64(ref rest), FieldBytes.ReadUInt64(ref rest));

    public static void WritePart(ArrayBufferWriter<byte> writer, BatchOperation part) => WriteOperation(writer, part);

    public static BatchOperation ReadPart(ref ReadOnlyMemory<byte> rest) => (BatchOperation)ReadOperation(Kind.Batch, ref rest);

    public static void WriteShards(ArrayBufferWriter<byte> writer, ImmutableArray<int> shards)
    {
        writer.WriteInt32(shards.Length);
        foreach (var shard in shards)
        {
            writer.WriteInt32(shard);
        }
    }

    public static ImmutableArray<int> ReadShards(ref ReadOnlyMemory<byte> rest)
    {
        var shards = ImmutableArray.CreateBuilder<int>(FieldBytes.ReadCount(ref rest));
        while (shards.Count < shards.Capacity)
        {
            shards.Add(FieldBytes.ReadInt32(ref rest));
        }

        return shards.MoveToImmutable();
    }

    private static int LengthOfStep(TransactionStep step) => AttemptBytes + step switch
    {
        PrepareOperation prepare => LengthOf(prepare.Part),
        FinishOperation => 1,
        DecideOperation decide => LengthOf(decide.Part) + (Length * (1 + decide.Participants.Length)) + 1 + LengthOf(CarriedOf(decide)),
        _ => 0,
    };

    private static ReadOnlyMemory<byte> CarriedOf(DecideOperation decide) => new WriteAnswer(true, decide.Carried).Encode();

    private static void WriteStep(ArrayBufferWriter<byte> writer, TransactionStep step)
    {
        WriteAttempt(writer, step.Attempt);
        switch (step)
        {
            case PrepareOperation prepare:
                WritePart(writer, prepare.Part);
                break;
            case FinishOperation finish:
                writer.WriteByte(finish.IsCommit ? (byte)1 : (byte)0);
                break;
            case DecideOperation decide:
                WritePart(writer, decide.Part);
                WriteShards(writer, decide.Participants);
                writer.WriteByte((byte)decide.Vote);
                writer.WriteBytes(CarriedOf(decide));
                break;
        }
    }

    private static TransactionStep ReadStep(Kind kind, ref ReadOnlyMemory<byte> rest)
    {
        var attempt = ReadAttempt(ref rest);
        return kind switch
        {
            Kind.Prepare => new PrepareOperation(attempt, ReadPart(ref rest)),
            Kind.Finish => FieldBytes.ReadByte(ref rest) is var end and <= 1
                ? new FinishOperation(attempt, end == 1)
                : throw new FormatException("a finish that is neither a commit nor an abort"),
            Kind.Ask => new AskOperation(attempt),
            _ => new DecideOperation(
                attempt, ReadPart(ref rest), ReadShards(ref rest), ReadVote(ref rest),
                WriteAnswer.Decode(FieldBytes.ReadPresentBytes(ref rest, "the results of a decision")).Results),
        };
    }

    private static SessionOutcome ReadVote(ref ReadOnlyMemory<byte> rest) =>
        (SessionOutcome)FieldBytes.ReadByte(ref rest) is var vote and > SessionOutcome.None and <= SessionOutcome.TrackedKey
            ? vote
            : throw new FormatException("a decision with an unknown vote");

    private static void WriteForgetting(ArrayBufferWriter<byte> writer, ForgetDecisionsCommand forget)
    {
        writer.WriteByte(LatestVersion);
        writer.WriteByte((byte)Kind.ForgetDecisions);
        writer.WriteInt32(forget.Attempts.Length);
        foreach (var attempt in forget.Attempts)
        {
            WriteAttempt(writer, attempt);
        }
    }

    private static ForgetDecisionsCommand ReadForgetting(ref ReadOnlyMemory<byte> rest)
    {
        var attempts = ImmutableArray.CreateBuilder<AttemptId>(FieldBytes.ReadCount(ref rest));
        while (attempts.Count < attempts.Capacity)
        {
            attempts.Add(ReadAttempt(ref rest));
        }

        return rest.IsEmpty ? new(attempts.MoveToImmutable()) : throw new FormatException($"{rest.Length} bytes after a command");
    }
}
