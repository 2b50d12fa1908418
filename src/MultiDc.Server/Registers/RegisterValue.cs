using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using MultiDc.Grains;

namespace MultiDc.Server.Registers;

/// <summary>
/// The value that Paxos decides for a key, and what operations make of it. Pure. Each key has revisions of its own. A deleted key keeps
/// its revision, so none repeats.
/// <code>
/// format (1), revision (8, little-endian), create revision (8), version (8; zero: deleted), the value
/// </code>
/// </summary>
internal sealed record RegisterValue(ulong Revision, ulong CreateRevision, ulong Version, ReadOnlyMemory<byte> Value)
{
    private const byte Format = 1;
    private const int HeadBytes = 1 + (3 * sizeof(ulong));

    /// <param name="bytes">The value of a state. Empty if the key was never written.</param>
    /// <param name="firstRevision">The revision after which the keyspace begins.</param>
    /// <exception cref="FormatException">A later version of the product has written it.</exception>
    public static RegisterValue Decode(ReadOnlyMemory<byte> bytes, ulong firstRevision)
    {
        var head = bytes.Span;
        return head.IsEmpty ? new(firstRevision, 0, 0, default)
            : head.Length < HeadBytes || head[0] != Format
                ? throw new FormatException($"a register has format {head[0]}; this version reads {Format}")
            : new(
                BinaryPrimitives.ReadUInt64LittleEndian(head[1..]), BinaryPrimitives.ReadUInt64LittleEndian(head[9..]),
                BinaryPrimitives.ReadUInt64LittleEndian(head[17..]), bytes[HeadBytes..]);
    }

    /// <summary>Runs operations one after the other, as the change of a proposal.</summary>
    public static (ReadOnlyMemory<byte> Value, WriteResult[] Results) Change(
        ReadOnlyMemory<byte> bytes, ulong firstRevision, IReadOnlyList<WriteOperation> operations)
    {
        var (value, results) = (Decode(bytes, firstRevision), new WriteResult[operations.Count]);
        for (var i = 0; i < results.Length; i++)
        {
            (value, results[i]) = value.Apply(operations[i]);
        }

        return (value.Encode(), results);
    }

    public byte[] Encode()
    {
        var bytes = new byte[HeadBytes + Value.Length];
        bytes[0] = Format;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(1), Revision);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(9), CreateRevision);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(17), Version);
        Value.CopyTo(bytes.AsMemory(HeadBytes));
        return bytes;
    }

    /// <summary>The entry. Null if the key is absent.</summary>
    public KeyValueEntry? EntryOf(ReadOnlyMemory<byte> key) =>
        Version == 0 ? null : new(key, Value, new(CreateRevision), new(Revision), Version);

    private (RegisterValue After, WriteResult Result) Apply(WriteOperation operation) => operation switch
    {
        PutOperation put => Set(put.Value),
        DeleteOperation => (new(Revision + 1, 0, 0, default), new Applied(new(Revision + 1))),
        CompareAndSetOperation set when Has(set.Expected) => Set(set.Value),
        CompareAndSetOperation => Reject(RejectionReason.PreconditionFailed, "the key does not have the expected value"),
        AddOperation add => Add(add.Delta),
        BatchOperation batch => Branch(batch),
        _ => (this, new Applied(new(Revision))),
    };

    private bool Has(ReadOnlyMemory<byte>? expected) =>
        expected is { } value ? Version > 0 && Value.Span.SequenceEqual(value.Span) : Version == 0;

    private (RegisterValue After, WriteResult Result) Set(ReadOnlyMemory<byte> value) =>
        (new(Revision + 1, Version == 0 ? Revision + 1 : CreateRevision, Version + 1, value), new Applied(new(Revision + 1)));

    private (RegisterValue, WriteResult) Add(long delta)
    {
        var number = 0L;
        if (Version > 0 && !(long.TryParse(Value.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number)
            && Value.Span.SequenceEqual(TextOf(number))))
        {
            return Reject(RejectionReason.NotAnInteger, "the value is not a 64-bit integer in decimal text");
        }

        var sum = (Int128)number + delta;
        return sum < long.MinValue || sum > long.MaxValue ? Reject(RejectionReason.OutOfRange, "the sum does not fit into 64 bits")
            : (Set(TextOf((long)sum)).After, new AppliedNumber(new(Revision + 1), (long)sum));
    }

    private (RegisterValue, WriteResult) Branch(BatchOperation batch)
    {
        var holds = batch.If.All(condition => condition.HoldsOf(EntryOf(batch.Key)));
        if ((holds ? batch.Then : batch.Else) is not [var step])
        {
            return (this, new AppliedBatch(new(Revision), holds, []));
        }

        var (after, result) = Apply(step);
        return (after, result is not Applied applied ? result : new AppliedBatch(
            applied.Revision, holds, [new(step is GetOperation ? EntryOf(batch.Key) : null, (applied as AppliedNumber)?.Number)]));
    }

    private (RegisterValue, WriteResult) Reject(RejectionReason reason, string detail) =>
        (this, new Rejected(reason, detail) { Revision = new(Revision) });

    private static byte[] TextOf(long number) => Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));
}
