using MultiDc.Grains;

namespace MultiDc;

/// <summary>Checks whether operations are well formed. Clients check before they send, and replicas check again before they log.</summary>
public static class OperationLimits
{
    internal const string PrefixProblem = "a count of keys, or the deletion of a prefix, needs a keyspace with a single Raft shard";

    internal const string MaintainsProblem = "a batch that maintains an index can neither span shards nor grant a lease";

    private const string PatchProblem = "a batch with a patch cannot span shards";

    /// <summary>
    /// Describes what is wrong with an operation, in a sentence for people. Null if it is well formed. Otherwise it is rejected as
    /// <see cref="RejectionReason.InvalidArgument"/>.
    /// </summary>
    public static string? DescribeProblem(WriteOperation operation)
    {
        ArgumentNullException.ThrowIfNull(operation);
        return operation.Guard?.DescribeProblem() ?? operation switch
        {
            BatchOperation { SpansShards: true, UsesPrefixes: true } => PrefixProblem,
            BatchOperation { SpansShards: true } when PatchOperation.ExpansionOf(operation) != 0 => PatchProblem,
            BatchOperation batch => ProblemOfBatch(batch) ?? ProblemOfIndexes(batch),
            TrackOperation track when !Enum.IsDefined(track.Step) => "the step of an index tracker is not valid",
            TrackOperation track => KeyLimits.DescribeKeyProblem(track.Key.Span) ?? TrackedIndex.DescribeProblem(track.Index),
            GetOperation => "a get operation is allowed only in a batch; use GetAsync",
            FenceOperation => "a fence operation is allowed only in a batch",
            PatchOperation => "a patch is allowed only in a batch",
            DeletePrefixOperation => "the deletion of a prefix is allowed only in a batch",
            GrantLeaseOperation grant when grant.Ttl < LeaseLimits.MinTtl || grant.Ttl > LeaseLimits.MaxTtl =>
                $"the time to live of a lease must be between {LeaseLimits.MinTtl} and {LeaseLimits.MaxTtl}, not {grant.Ttl}",
            KeepAliveOperation { Leases: var leases } when leases.IsDefaultOrEmpty || leases.Length > LeaseLimits.MaxLeasesOfCall =>
                $"one call can renew 1 to {LeaseLimits.MaxLeasesOfCall} leases",
            ForgetGuardOperation { Guard: null } => "there is no guard to forget",
            _ => ProblemOfOne(operation),
        };
    }

    private static string? ProblemOfOne(WriteOperation operation) => KeyLimits.DescribeKeyProblem(operation.Key.Span) ?? operation switch
    {
        PutOperation put => KeyLimits.DescribeValueProblem(put.Value.Span),
        Client.Values.OversizedPutOperation => Client.Values.ValueTooLargeException.Problem,
        CompareAndSetOperation set => KeyLimits.DescribeValueProblem(set.Value.Span) ?? KeyLimits.DescribeValueProblem(set.Expected.GetValueOrDefault().Span),
        AppendOperation append => KeyLimits.DescribeValueProblem(append.Value.Span),
        DeleteOperation or AddOperation or MaxOperation or ForgetGuardOperation or GrantLeaseOperation or KeepAliveOperation or RevokeLeaseOperation => null,
        _ => $"this version does not know the operation {operation.GetType().Name}",
    };

    private static string? ProblemOfBatch(BatchOperation batch)
    {
        if (batch.If.IsDefault || batch.Then.IsDefault || batch.Else.IsDefault)
        {
            return "If, Then and Else of a batch must not be null";
        }

        if (batch.If.Length > BatchOperation.MaxCompares || batch.Then.Length > BatchOperation.MaxOperations || batch.Else.Length > BatchOperation.MaxOperations)
        {
            return $"the batch has {batch.If.Length} comparisons and {batch.Then.Length} and {batch.Else.Length} operations; "
                + $"at most {BatchOperation.MaxCompares}, {BatchOperation.MaxOperations} and {BatchOperation.MaxOperations} are allowed";
        }

        // Each replica reads the keys that it counts.
        if (batch.UsesPrefixes
            && batch.If.Sum(static one => one?.Target == CompareTarget.KeyCount ? (double)one.Number : 0) > BatchOperation.MaxCompares)
        {
            return $"a count of keys, or the sum of several in a batch, is at most {BatchOperation.MaxCompares}";
        }

        if (batch.If.IsEmpty && batch.Then.IsEmpty && batch.Else.IsEmpty)
        {
            return "the batch is empty";
        }

        var bytes = BytesOfBatch(batch) + PatchOperation.ExpansionOf(batch);
        var problem = bytes > BatchOperation.MaxBytes
            ? $"the batch has {bytes} bytes of keys and values; at most {BatchOperation.MaxBytes} are allowed"
            : KeyLimits.DescribeKeyProblem(batch.Key.Span);
        for (var at = 0; problem is null && at < batch.KeyCount; at++)
        {
            problem = at >= batch.If.Length ? ProblemOfStep(batch.StepAt(at - batch.If.Length))
                : batch.If[at] is { } compare ? compare.DescribeProblem() : "a comparison is missing";
        }

        return problem;
    }

    private static string? ProblemOfIndexes(BatchOperation batch)
    {
        if (batch.Maintains is not { } indexes)
        {
            return null;
        }

        if (indexes.Count is 0 or > TrackedIndex.MaxOfBatch)
        {
            return $"a batch can maintain 1 to {TrackedIndex.MaxOfBatch} indexes";
        }

        if (batch.SpansShards || NewLease.FindGrant(batch) is not null)
        {
            return MaintainsProblem;
        }

        return indexes.Select(TrackedIndex.DescribeProblem).FirstOrDefault(static problem => problem is not null);
    }

    private static string? ProblemOfStep(WriteOperation step) => step switch
    {
        { Guard: not null } => "set the guard on the batch, not on one of its operations",
        GetOperation or DeletePrefixOperation => KeyLimits.DescribeKeyProblem(step.Key.Span),
        FenceOperation fence => KeyLimits.DescribeKeyProblem(step.Key.Span) ?? new Guard(fence.Name, 0).DescribeProblem(),
        PatchOperation patch => KeyLimits.DescribeKeyProblem(step.Key.Span) ?? patch.DescribeProblem(),
        PutOperation or DeleteOperation or AddOperation or AppendOperation or MaxOperation or Client.Values.OversizedPutOperation =>
            ProblemOfOne(step),
        _ => $"{step?.GetType().Name ?? "null"} is not allowed in a batch",
    };

    /// <summary>The number of bytes of keys and values in an operation, even if it is not well formed.</summary>
    public static long BytesOf(WriteOperation operation) =>
        operation?.Content is BatchOperation batch ? BytesOfBatch(batch) : BytesOfOne(operation);

    private static long BytesOfBatch(BatchOperation batch)
    {
        var bytes = 0L;
        foreach (var compare in batch.If.IsDefault ? [] : batch.If)
        {
            bytes += compare is null ? 0 : compare.Key.Length + compare.Value.Length;
        }

        foreach (var step in batch.Then.IsDefault ? [] : batch.Then)
        {
            bytes += BytesOfOne(step);
        }

        foreach (var step in batch.Else.IsDefault ? [] : batch.Else)
        {
            bytes += BytesOfOne(step);
        }

        return bytes;
    }

    // Batches within batches are rejected, so they are not counted. Otherwise a small request could make this loop run almost forever.
    private static long BytesOfOne(WriteOperation? operation) => (operation?.Key.Length ?? 0) + operation switch
    {
        PutOperation put => put.Value.Length,
        PatchOperation patch => patch.Delta.Length,
        AppendOperation append => append.Value.Length,
        CompareAndSetOperation set => set.Value.Length + set.Expected.GetValueOrDefault().Length,
        _ => 0L,
    };
}
