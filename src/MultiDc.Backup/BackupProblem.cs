namespace MultiDc.Backup;

/// <summary>Why a backup or restore cannot go on, for people.</summary>
internal static class BackupProblem
{
    public static BackupException Of(string keyspace, RejectionReason reason, string detail) =>
        new(ErrorOf(reason), $"keyspace {Shown.Quoted(keyspace)}: {Outcomes.Describe(reason, detail)}")
        {
            IsOverload = reason == RejectionReason.Overloaded,
        };

    public static BackupException Of(string keyspace, WriteResult result) =>
        new(ErrorOf(result), $"keyspace {Shown.Quoted(keyspace)}: {Outcomes.Describe(result)}");

    public static BackupError ErrorOf(RejectionReason reason) =>
        Outcomes.IsUnavailable(reason) ? BackupError.Unavailable : BackupError.Rejected;

    /// <summary>Of a write that is not applied.</summary>
    public static BackupError ErrorOf(WriteResult result) =>
        result is Rejected rejected ? ErrorOf(rejected.Reason) : BackupError.UnknownOutcome;
}
