using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc;

/// <summary>
/// Decides which requests a keyspace serves while it is restored: those of the restore, and those that keep running processes alive (see
/// <see cref="ProcessRecords"/>). All others get <see cref="RejectionReason.NotReady"/>.
/// </summary>
internal static class RestoreGate
{
    private const string Closed = "is being restored from a backup";

    /// <summary>Why a request for a key or a prefix is not served. Null if it is.</summary>
    /// <param name="keyspace">The keyspace as the silo knows it. Null if it does not.</param>
    /// <param name="key">The key or prefix.</param>
    public static ReadRejected? FindRefusal(KeyspaceDescriptor? keyspace, ReadOnlySpan<byte> key) =>
        DescribeRefusal(keyspace) is { } why && !StaysOpen(keyspace!, key) ? new(RejectionReason.NotReady, why) : null;

    /// <summary>A backup may still end its pause, which would delay the restore.</summary>
    public static ReadRejected? FindRefusal(KeyspaceDescriptor? keyspace, ScanRequest scan) =>
        scan.Cut == CutStep.Resume ? null : FindRefusal(keyspace, scan.Prefix.Span);

    public static Rejected? FindRefusal(KeyspaceDescriptor? keyspace, WriteOperation operation) =>
        DescribeRefusal(keyspace) is { } why && !StaysOpen(keyspace!, operation) ? new(RejectionReason.NotReady, why) : null;

    /// <summary>True if the silo that has sent this result knows that the keyspace is being restored.</summary>
    public static bool IsClosed(ReadResult? result) =>
        result is ReadRejected { Reason: RejectionReason.NotReady } refusal && refusal.Detail.Contains(Closed, StringComparison.Ordinal);

    private static string? DescribeRefusal(KeyspaceDescriptor? keyspace)
    {
        if (keyspace is null)
        {
            return null;
        }

        var shown = RestorePass.Find(keyspace.Name);
        if (shown == keyspace.Restore || shown == RestorePass.Look)
        {
            return null;
        }

        // A restore must neither write where others are still served, nor go on after somebody has ended it.
        return shown is not null
            ? $"keyspace '{keyspace.Name}' is not closed for this restore. Another restore or an operator may have ended it"
            : $"keyspace '{keyspace.Name}' {Closed}. If that restore was interrupted, run it again";
    }

    private static bool StaysOpen(KeyspaceDescriptor keyspace, WriteOperation operation) => operation switch
    {
        GrantLeaseOperation or KeepAliveOperation or RevokeLeaseOperation => true,
        BatchOperation batch => batch.Keys.All(key => StaysOpen(keyspace, key.Span))
            && batch.Then.Concat(batch.Else).All(step => StaysOpen(keyspace, step)),
        PutOperation put => StaysOpen(keyspace, put.Key.Span, put.Value.Span),
        CompareAndSetOperation set => StaysOpen(keyspace, set.Key.Span, set.Value.Span),
        AddOperation or AppendOperation or MaxOperation or PatchOperation => StaysOpen(keyspace, operation.Key.Span, []),
        _ => StaysOpen(keyspace, operation.Key.Span),
    };

    private static bool StaysOpen(KeyspaceDescriptor keyspace, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        IsServed(ProcessRecords.Of(key, value, ProcessRecords.IsOfConsul(keyspace)));

    private static bool StaysOpen(KeyspaceDescriptor keyspace, ReadOnlySpan<byte> key) =>
        IsServed(ProcessRecords.OfShape(key, ProcessRecords.IsOfConsul(keyspace)));

    private static bool IsServed(ProcessRecord record) => record is ProcessRecord.Vital or ProcessRecord.Declared;
}
