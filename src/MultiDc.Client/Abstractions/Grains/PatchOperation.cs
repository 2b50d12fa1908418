using System.IO.Hashing;
using MultiDc.Ring;

namespace MultiDc.Grains;

/// <summary>
/// A put that carries only the difference from the key's present value. It is a step of a batch in one shard. If the key has another
/// revision, or the result has another length or hash, the batch is rejected as <see cref="RejectionReason.PreconditionFailed"/>.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Base">The revision of the value from which the difference was computed.</param>
/// <param name="Length">The length of the result.</param>
/// <param name="Hash">The <see cref="HashOf"/> of the result.</param>
/// <param name="Delta">
/// The number of bytes that stay at the value's start (4) and at its end (4), both little-endian. Then one Zstandard frame with the new
/// bytes between them, whose prefix dictionary is the present bytes between them. Then any number of zeros.
/// </param>
[GenerateSerializer, Immutable, Alias("MultiDc.PatchOperation")]
internal sealed record PatchOperation(
    ReadOnlyMemory<byte> Key, [property: Id(0)] Revision Base, [property: Id(1)] int Length, [property: Id(2)] ulong Hash,
    [property: Id(3)] ReadOnlyMemory<byte> Delta) : WriteOperation(Key)
{
    /// <summary>The bytes of <see cref="Delta"/> before its frame.</summary>
    public const int HeaderBytes = 8;

    private const int ProtocolWithPatches = 7;

    /// <summary>The key's time to live, as in <see cref="PutOperation.Lease"/>. It cannot be a real lease.</summary>
    [Id(4)]
    public LeaseId Lease { get; init; }

    /// <summary>It only detects accidents: whoever may patch a key may also read it, and put any value.</summary>
    public static ulong HashOf(ReadOnlySpan<byte> value) => XxHash3.HashToUInt64(value);

    /// <summary>True if the silo could not read a patch in its log.</summary>
    public static bool IsTooOld(RingMember silo) => silo.Protocol < ProtocolWithPatches;

    /// <summary>How many bytes a batch grows when its patches are expanded. If it is well formed, zero means that it has none.</summary>
    public static long ExpansionOf(WriteOperation operation) =>
        operation is BatchOperation batch ? ExpansionOf(batch.Then.AsSpan()) + ExpansionOf(batch.Else.AsSpan()) : 0;

    /// <summary>Null if it is well formed. Only a replica that applies it can tell whether <see cref="Delta"/> is.</summary>
    public string? DescribeProblem()
    {
        if (Length <= Delta.Length || Length > KeyLimits.MaxValueBytes)
        {
            return $"the result of a patch must be longer than the patch, and have at most {KeyLimits.MaxValueBytes} bytes, not {Length}";
        }

        var isPlainLength = KeyExpiry.IsLength(Lease) && !KeyExpiry.IsOnlyIfAbsent(Lease);
        return Lease.IsNone || isPlainLength ? null : "a patch cannot bind its key to a lease";
    }

    private static long ExpansionOf(ReadOnlySpan<WriteOperation> steps)
    {
        var bytes = 0L;
        foreach (var step in steps)
        {
            bytes += step is PatchOperation patch ? (long)patch.Length - patch.Delta.Length : 0;
        }

        return bytes;
    }
}
