using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using System.Numerics;
using MultiDc.Grains;

namespace MultiDc.Client.Patching;

/// <summary>Turns a put into a <see cref="PatchOperation"/> if the writer knows the value that it replaces. Pure.</summary>
internal static class PatchEncoder
{
    /// <summary>Smaller values are sent whole, and are not worth remembering.</summary>
    public const int MinValueBytes = 1024;

    private const int Quality = 3;
    private const int MinPaddingStep = 64;

    /// <summary>The first condition that knows enough of its key's value for a patch. Null if none does.</summary>
    public static Compare? FindBase(BatchOperation batch)
    {
        foreach (var condition in batch.If)
        {
            if (condition is { KnownValue.Length: >= MinValueBytes, Target: CompareTarget.ModifyRevision, Relation: CompareRelation.Equal })
            {
                return condition;
            }
        }

        return null;
    }

    /// <summary>Patches the put of that condition's key. Null if there is none, or a patch would save too little.</summary>
    public static BatchOperation? TryPatch(BatchOperation batch, Compare condition)
    {
        for (var at = 0; at < batch.Then.Length; at++)
        {
            // Only the key's first step finds the known value.
            if (batch.Then[at].Key.Span.SequenceEqual(condition.Key.Span))
            {
                var patch = batch.Then[at] is PutOperation put ? TryEncode(put, new(condition.Number), condition.KnownValue) : null;
                return patch is null ? null : batch with { Then = batch.Then.SetItem(at, patch) };
            }
        }

        return null;
    }

    /// <summary>Null if the value is small, the patch would have more than half its size, or the put needs a lease.</summary>
    public static PatchOperation? TryEncode(PutOperation put, Revision revision, ReadOnlyMemory<byte> former)
    {
        var value = put.Value.Span;
        if (value.Length < MinValueBytes || FindDelta(former, value) is not { } delta)
        {
            return null;
        }

        var patch = new PatchOperation(put.Key, revision, value.Length, PatchOperation.HashOf(value), delta) { Lease = put.Lease };
        return patch.DescribeProblem() is null ? patch : null;
    }

    private static byte[]? FindDelta(ReadOnlyMemory<byte> former, ReadOnlySpan<byte> value)
    {
        var head = former.Span.CommonPrefixLength(value);
        var tail = CommonSuffixLength(former.Span[head..], value[head..]);
        var buffer = ArrayPool<byte>.Shared.Rent(value.Length / 2);
        try
        {
            var frame = buffer.AsSpan(0, value.Length / 2);
            using var encoder = new ZstandardEncoder(Quality);
            if (former[head..^tail] is { IsEmpty: false } replaced)
            {
                encoder.SetPrefix(replaced);
            }

            if (encoder.Compress(value[head..^tail], frame, out _, out var written, isFinalBlock: true) != OperationStatus.Done)
            {
                return null;
            }

            var delta = new byte[RoundUp(PatchOperation.HeaderBytes + written)];
            BinaryPrimitives.WriteInt32LittleEndian(delta, head);
            BinaryPrimitives.WriteInt32LittleEndian(delta.AsSpan(sizeof(int)), tail);
            frame[..written].CopyTo(delta.AsSpan(PatchOperation.HeaderBytes));
            return delta;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    // An exact length would tell an observer of the network how well new bytes match the old ones. This adds at most an eighth.
    private static int RoundUp(int length)
    {
        var step = Math.Max(MinPaddingStep, (1 << BitOperations.Log2((uint)length)) / 8);
        return (length + step - 1) / step * step;
    }

    private static int CommonSuffixLength(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        const int Chunk = 256;
        var most = Math.Min(one.Length, other.Length);
        var length = 0;
        while (length + Chunk <= most && one[^(length + Chunk)..^length].SequenceEqual(other[^(length + Chunk)..^length]))
        {
            length += Chunk;
        }

        while (length < most && one[^(length + 1)] == other[^(length + 1)])
        {
            length++;
        }

        return length;
    }
}
