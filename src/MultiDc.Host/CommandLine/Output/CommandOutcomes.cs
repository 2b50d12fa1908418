using MultiDc.Grains;

namespace MultiDc.CommandLine.Output;

/// <summary>Which exit code an outcome has.</summary>
internal static class CommandOutcomes
{
    public static ExitCode ExitCodeOf(ReadResult result) => result switch
    {
        ReadServed { Entry: null } => ExitCode.KeyNotFound,
        ReadServed => ExitCode.Done,
        ReadRejected rejected => ExitCodeOf(rejected.Reason),
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    public static ExitCode ExitCodeOf(WriteResult result) => result switch
    {
        Applied => ExitCode.Done,
        Rejected rejected => ExitCodeOf(rejected.Reason),
        Unknown => ExitCode.UnknownOutcome,
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    /// <summary>
    /// If the conditions of a batch do not hold, the batch is done if it has operations for this case, and rejected if it has none.
    /// </summary>
    public static ExitCode ExitCodeOf(BatchOperation batch, WriteResult result) =>
        result is AppliedBatch { Succeeded: false } && batch.Else.IsEmpty ? ExitCode.Rejected : ExitCodeOf(result);

    /// <summary>What an operation of a batch is called on the command line.</summary>
    public static string NameOf(WriteOperation operation) => operation switch
    {
        GetOperation => "get",
        PutOperation or Client.ExpiringPutOperation => "put",
        DeleteOperation => "delete",
        AddOperation or Client.ExpiringAddOperation => "add",
        AppendOperation => "append",
        MaxOperation => "max",
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    /// <summary>That a keyspace is dropped, although the outcome is unknown.</summary>
    public static string DescribeDropped(string keyspace) =>
        $"keyspace {Shown.Quoted(keyspace)} is dropped, but not all of its shards have confirmed it. They may serve requests for some "
        + "seconds more";

    /// <summary>
    /// Unavailable if no leader serves requests now, or if it is overloaded. Otherwise rejected, also for
    /// <see cref="RejectionReason.StoreFull"/> and <see cref="RejectionReason.TooStale"/>.
    /// </summary>
    public static ExitCode ExitCodeOf(RejectionReason reason) => Outcomes.IsUnavailable(reason) ? ExitCode.Unavailable : ExitCode.Rejected;
}
