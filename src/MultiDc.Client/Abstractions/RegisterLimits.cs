using MultiDc.Grains;

namespace MultiDc;

/// <summary>What a keyspace of registers can do. Each key is decided by itself, so nothing may concern two keys, or the time.</summary>
public static class RegisterLimits
{
    /// <summary>The maximum size of a key in bytes.</summary>
    public const int MaxKeyBytes = 1000;

    /// <summary>The maximum size of a value in bytes: 32 KiB. The whole value travels in every phase.</summary>
    public const int MaxValueBytes = 32 * 1024;

    /// <summary>Says that a keyspace of registers lacks something, such as <c>scans</c>.</summary>
    public static string DescribeLack(string keyspace, string what) =>
        $"keyspace '{keyspace}' has registers, which have no {what}: each key is replicated independently. Use a keyspace with Raft shards "
        + "for that";

    /// <summary>Describes what is wrong with a key. Null if nothing is.</summary>
    public static string? DescribeKeyProblem(ReadOnlySpan<byte> key) => key.Length > MaxKeyBytes
        ? $"the key has {key.Length} bytes; registers allow at most {MaxKeyBytes}" : KeyLimits.DescribeKeyProblem(key);

    /// <summary>Describes why registers cannot do an operation that is well formed. Null if they can.</summary>
    public static string? DescribeProblem(string keyspace, WriteOperation operation)
    {
        ArgumentNullException.ThrowIfNull(operation);
        return DescribeKeyProblem(operation.Key.Span) ?? (LackOf(operation) is { } lack ? DescribeLack(keyspace, lack) : null);
    }

    // A batch of one key is a compare-and-set by its revision, as UpdateAsync makes it.
    private static string? LackOf(WriteOperation operation) => operation switch
    {
        { Guard: not null } or FenceOperation or ForgetGuardOperation => "guards or locks",
        TrackOperation or BatchOperation { Maintains: not null } => "indexes",
        PutOperation { Lease.IsNone: false } or GrantLeaseOperation or KeepAliveOperation or RevokeLeaseOperation =>
            "leases, locks or times to live",
        PutOperation { Value.Length: > MaxValueBytes and var bytes } => LargeValues(bytes),
        CompareAndSetOperation { Value.Length: > MaxValueBytes and var bytes } => LargeValues(bytes),
        CompareAndSetOperation { Expected.Length: > MaxValueBytes and var bytes } => LargeValues(bytes),
        PutOperation or DeleteOperation or CompareAndSetOperation or AddOperation or GetOperation => null,
        BatchOperation batch => batch.Then.Concat(batch.Else).Select(LackOf).FirstOrDefault(static lack => lack is not null)
            ?? (batch.Then.Length > 1 || batch.Else.Length > 1 || batch.Keys.Any(key => !key.Span.SequenceEqual(batch.Key.Span))
                ? "batches of several keys or operations" : null),
        _ => "append or max",
    };

    private static string LargeValues(int bytes) => $"values of more than {MaxValueBytes} bytes (this one has {bytes})";
}
