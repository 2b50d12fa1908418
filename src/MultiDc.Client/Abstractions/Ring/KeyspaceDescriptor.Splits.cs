using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MultiDc.Grains;

namespace MultiDc.Ring;

// A split gives a keyspace new shards, with a new Group.
public sealed partial record KeyspaceDescriptor
{
    /// <summary>The split that is under way, or whose old shards are still there. The ring sets it.</summary>
    [Id(25), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public KeyspaceSplit? Split { get; init; }

    /// <summary>
    /// The keyspace doubles its shards when the median one has had more bytes than this for ten minutes. Null: never. Only for hashed
    /// keyspaces with at least two shards.
    /// </summary>
    [Id(26), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? SplitAtBytes { get; init; }

    /// <summary>Stays the same in a split. It differs for a keyspace of the same name that was created anew.</summary>
    [JsonIgnore]
    public string Origin => Ancestors is [var first, ..]
        ? $"{(this with { Incarnation = first.Incarnation }).Group} {first.FirstIndex}" : $"{Group} {FirstIndex}";

    /// <summary>The oldest first.</summary>
    [Id(27)]
    internal ImmutableArray<Ancestor> Ancestors { get => field.IsDefault ? [] : field; init; } = [];

    /// <summary>It was restored or reset after a split. So its applications may still create it with fewer shards.</summary>
    [Id(28)]
    internal bool WasSplit { get; init; }

    /// <summary>The shards of <see cref="Split"/>, with the settings of the keyspace.</summary>
    internal KeyspaceDescriptor? OtherGroup => Split is not { } split ? null : this with
    {
        Incarnation = split.Incarnation, FirstIndex = split.FirstIndex, ShardCount = split.ShardCount, SplitPoints = split.SplitPoints,
        Ancestors = split.Phase >= SplitPhase.Switched ? Ancestors[..^1] : Ancestors.Add(new(Incarnation, FirstIndex)), Split = null,
    };

    /// <summary>The shards before the last split. Null if there are none any more.</summary>
    internal KeyspaceDescriptor? Parents => Split?.Phase >= SplitPhase.Switched ? OtherGroup : null;

    /// <summary>The same settings and shards, as a keyspace that was created with them has them.</summary>
    public KeyspaceDescriptor WithoutSplits() => this with { Split = null, Ancestors = [], WasSplit = WasSplit || !Ancestors.IsEmpty };

    /// <summary>True if splits have made its shards from those of this group.</summary>
    internal bool DescendsFrom(string group) =>
        Ancestors.Any(one => one.Incarnation == Names.IncarnationOf(group)) && Names.KeyspaceOf(group) == Name;

    /// <summary>True if each of its shards lies within one of the other's.</summary>
    internal bool Refines(KeyspaceDescriptor other) => Partitioning == other.Partitioning && (Partitioning == Partitioning.Hash
        ? other.ShardCount > 0 && ShardCount % other.ShardCount == 0
        : other.Splits.All(point => ShardOf(point.Span).Number is > 0 and var number && Splits[number - 1].Span.SequenceEqual(point.Span)));

    /// <summary>The number of the parent of one of its shards.</summary>
    internal int ParentOf(int number, KeyspaceDescriptor parents) => Partitioning == Partitioning.Hash
        ? number / (ShardCount / parents.ShardCount)
        : number == 0 ? 0 : parents.ShardOf(Splits[number - 1].Span).Number;

    /// <summary>The keyspace with the shards that an order asks for. They may be those that it has.</summary>
    /// <exception cref="ArgumentException">It cannot have them. The message says why.</exception>
    internal KeyspaceDescriptor WithShards(SplitOrder order)
    {
        if (order is { Above: not null, ShardCount: null, SplitPoints: [] } && !HasRegisters)
        {
            return this;
        }

        ImmutableArray<ReadOnlyMemory<byte>> points =
        [
            .. Splits.Concat(order.SplitPoints).DistinctBy(static point => Convert.ToHexString(point.Span))
                .OrderBy(static point => Convert.ToHexString(point.Span), StringComparer.Ordinal),
        ];
        var wanted = this with { ShardCount = order.ShardCount ?? points.Length + 1, SplitPoints = points };
        var problem = HasRegisters ? "it has registers, and no shards"
            : Partitioning == Partitioning.Hash && order is not { ShardCount: not null, SplitPoints: [] }
                ? "its keys are hashed, so it takes a number of shards (--shards), and no split points"
            : Partitioning == Partitioning.Range && order is not { ShardCount: null, SplitPoints: [_, ..] }
                ? "its shards are ranges, so it takes more split points (--split), and no number"
            : wanted.ShardCount < ShardCount || (Partitioning == Partitioning.Hash && !wanted.Refines(this))
                ? $"it has {ShardCount} shards, and can only get a multiple, such as {2 * ShardCount}"
            : wanted.DescribeProblem();
        return problem is null ? wanted : throw new ArgumentException(problem);
    }
}
