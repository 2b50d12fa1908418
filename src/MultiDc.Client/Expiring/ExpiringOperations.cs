using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.Client.Expiring;

/// <summary>
/// Turns operations with a time to live into those that silos know, and their results back. See <see cref="KeyExpiry"/>. Pure.
/// </summary>
internal static class ExpiringOperations
{
    private static readonly ReadOnlyMemory<byte> Zero = "0"u8.ToArray();

    /// <summary>True if the operation has a time to live, or one of its steps has.</summary>
    public static bool HasTimeToLive(WriteOperation operation) =>
        operation is BatchOperation { Then.IsDefault: false, Else.IsDefault: false } batch
            ? batch.Then.Any(IsExpiring) || batch.Else.Any(IsExpiring)
            : IsExpiring(operation);

    /// <summary>Like <see cref="OperationLimits.DescribeProblem"/>, for an operation that may have a time to live.</summary>
    public static string? DescribeProblem(WriteOperation operation) => !HasTimeToLive(operation)
        ? OperationLimits.DescribeProblem(operation)
        : DescribeExpiringProblem(operation);

    private static string? DescribeExpiringProblem(WriteOperation operation) =>
        StepsOf(operation).Select(step => ProblemOf(step, operation is BatchOperation)).FirstOrDefault(static found => found is not null)
            ?? OperationLimits.DescribeProblem(ForSilos(operation));

    /// <summary>The operation that is sent.</summary>
    public static WriteOperation ForSilos(WriteOperation operation) => operation switch
    {
        ExpiringPutOperation put => put.BoundTo(KeyExpiry.OfLength(put.TimeToLive.Length)),
        ExpiringAddOperation add => new BatchOperation(add.Key, [], [.. Expand(add with { Guard = null })], []) { Guard = add.Guard },
        BatchOperation batch => batch with { Then = [.. batch.Then.SelectMany(Expand)], Else = [.. batch.Else.SelectMany(Expand)] },
        _ => operation,
    };

    /// <summary>The result for the caller, from that of the operation that was sent.</summary>
    public static WriteResult ResultOf(WriteOperation operation, WriteResult result) => (operation, result) switch
    {
        (ExpiringPutOperation, AppliedBatch { Succeeded: true } applied) => new Applied(applied.Revision),
        (ExpiringPutOperation, AppliedBatch failed) =>
            new Rejected(RejectionReason.PreconditionFailed, "the key does not have the expected value") { Revision = failed.Revision },
        (ExpiringAddOperation, AppliedBatch applied) => new AppliedNumber(applied.Revision, applied.Results[^1].Number!.Value),
        (BatchOperation batch, AppliedBatch applied) =>
            applied with { Results = OneForEach(applied.Succeeded ? batch.Then : batch.Else, applied.Results) },
        _ => result,
    };

    private static bool IsExpiring(WriteOperation operation) => operation is ExpiringPutOperation or ExpiringAddOperation;

    private static IEnumerable<WriteOperation> StepsOf(WriteOperation operation) =>
        operation is BatchOperation batch ? batch.Then.Concat(batch.Else) : [operation];

    private static string? ProblemOf(WriteOperation step, bool isInBatch) => step switch
    {
        ExpiringPutOperation { If: not null } when isInBatch => "set the condition on the batch, not on one of its operations",
        ExpiringPutOperation put => put.TimeToLive.DescribeProblem(),
        ExpiringAddOperation add => add.TimeToLive.DescribeProblem(),
        _ => null,
    };

    private static IEnumerable<WriteOperation> Expand(WriteOperation step) => step switch
    {
        ExpiringPutOperation => [ForSilos(step)],
        ExpiringAddOperation add =>
        [
            new PutOperation(add.Key, Zero) { Lease = KeyExpiry.OfLength(add.TimeToLive.Length, onlyIfAbsent: true) },
            new AddOperation(add.Key, add.Delta) { Guard = add.Guard },
        ],
        _ => [step],
    };

    private static ImmutableArray<StepResult> OneForEach(ImmutableArray<WriteOperation> steps, ImmutableArray<StepResult> results)
    {
        var last = -1;
        return [.. steps.Select(step => results[last += step is ExpiringAddOperation ? 2 : 1])];
    }
}
