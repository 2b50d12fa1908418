using System.Collections.Immutable;
using System.ComponentModel;

namespace MultiDc.Grains;

/// <summary>
/// Runs several operations atomically, like a transaction of etcd. If all comparisons hold, the operations of <c>Then</c> run, otherwise
/// those of <c>Else</c>. All of them happen at one revision, in one log entry. Each operation sees the changes of those before it. If one
/// cannot run (see <see cref="AddOperation"/>), the whole batch is rejected and nothing changes. A key that a batch writes several times
/// counts as written once.
/// </summary>
/// <remarks>
/// All keys must be in one shard, so give them a common <c>{tag}</c> (see <see cref="Ring.HashRange.PartitionOf"/>). In a keyspace with
/// <see cref="Ring.KeyspaceDescriptor.HasTransactions"/> they may be in several, see <see cref="TransactionLimits"/>. Such a batch has no
/// <c>Else</c>, and each shard changes its keys at a revision of its own.
/// A batch has at most <see cref="MaxCompares"/> comparisons, <see cref="MaxOperations"/> operations in each
/// branch, and <see cref="MaxBytes"/> bytes of keys and values. Its results may have <see cref="MaxResultBytes"/>, because the shard keeps
/// them for a retry.
/// </remarks>
/// <param name="Key">A key of the batch's shard: the first that it names.</param>
/// <param name="If">The conditions. An empty list always holds.</param>
/// <param name="Then">
/// The operations if all conditions hold: <see cref="PutOperation"/>, <see cref="DeleteOperation"/>, <see cref="AddOperation"/>,
/// <see cref="AppendOperation"/>, <see cref="MaxOperation"/>, <see cref="GetOperation"/>, <see cref="FenceOperation"/> or
/// <see cref="DeletePrefixOperation"/>, without guards of their own.
/// </param>
/// <param name="Else">The operations if a condition does not hold.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.BatchOperation")]
public sealed record BatchOperation(
    ReadOnlyMemory<byte> Key, [property: Id(0)] ImmutableArray<Compare> If, [property: Id(1)] ImmutableArray<WriteOperation> Then, [property: Id(2)] ImmutableArray<WriteOperation> Else)
    : WriteOperation(Key)
{
    // The type of this field is part of the wire format.
    [Id(4)]
    private readonly TrackedIndex[]? maintains;

    /// <summary>The maximum number of comparisons.</summary>
    public const int MaxCompares = 128;

    /// <summary>The maximum number of operations in each branch.</summary>
    public const int MaxOperations = 128;

    /// <summary>The maximum size of all keys and values together, in bytes: 2 MiB.</summary>
    public const int MaxBytes = 2 * KeyLimits.MaxValueBytes;

    /// <summary>
    /// The maximum size of all results together, including their keys and a few bytes for each: 64 KiB. Part of the replicated contract.
    /// </summary>
    public const int MaxResultBytes = 64 * 1024;

    /// <summary>
    /// Creates a batch in the shard of the first key that it names. Null stands for an empty list. The batch is checked when it is written,
    /// see <see cref="OperationLimits.DescribeProblem"/>.
    /// </summary>
    public static BatchOperation Of(IEnumerable<Compare>? conditions, IEnumerable<WriteOperation>? then, IEnumerable<WriteOperation>? otherwise = null)
    {
        var batch = new BatchOperation(default, [.. conditions ?? []], [.. then ?? []], [.. otherwise ?? []]);
        return batch with { Key = batch.KeyCount > 0 ? batch.KeyAt(0) : default };
    }

    /// <summary>True if a client sends it to be committed in several shards. Its key then names the shard that decides.</summary>
    [Id(3)]
    internal bool SpansShards { get; init; }

    /// <summary>
    /// The lease that the batch grants if its conditions hold. See <see cref="NewLease"/>. The leader fills it in for the log, and it does
    /// not travel.
    /// </summary>
    [field: NonSerialized]
    internal GrantLeaseOperation? Grant { get; init; }

    /// <summary>
    /// The indexes whose entries this batch keeps correct, so that it neither leaves marks nor resets them. Null if none. It requires write
    /// permission on their prefixes, and all keys must be in one shard.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<TrackedIndex>? Maintains
    {
        get => maintains;
        init => maintains = value is null or [] ? null : value as TrackedIndex[] ?? [.. value];
    }

    /// <summary>All keys of both branches and of the comparisons.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Keys => If.Select(static c => c.Key).Concat(Then.Concat(Else).Select(static o => o.Key));

    internal int KeyCount => If.Length + Then.Length + Else.Length;

    /// <summary>One of <see cref="Keys"/>. Code that runs for each request counts through them, which allocates nothing.</summary>
    internal ReadOnlyMemory<byte> KeyAt(int at) => at < If.Length ? If[at].Key : StepAt(at - If.Length).Key;

    /// <summary>A step of either branch.</summary>
    internal WriteOperation StepAt(int at) => at < Then.Length ? Then[at] : Else[at - Then.Length];
}
