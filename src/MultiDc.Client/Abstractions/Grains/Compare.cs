namespace MultiDc.Grains;

/// <summary>The part of a key that is compared. The numbers are in the log.</summary>
public enum CompareTarget
{
    /// <summary>The value. An absent key has no value, so it equals nothing.</summary>
    Value = 1,

    /// <summary>The revision that created the key. 0 if the key is absent.</summary>
    CreateRevision = 2,

    /// <summary>The revision of the key's last change. 0 if the key is absent.</summary>
    ModifyRevision = 3,

    /// <summary>The key's version: the number of revisions that have written it since it was created. 0 if it is absent.</summary>
    Version = 4,

    /// <summary>The number of keys that begin with the key. See <see cref="Compare.KeyCount"/>.</summary>
    KeyCount = 5,
}

/// <summary>How the key's part must relate to the given value. The numbers are in the log.</summary>
public enum CompareRelation
{
    /// <summary>It is the same.</summary>
    Equal = 1,

    /// <summary>It is less.</summary>
    Less = 2,

    /// <summary>It is greater.</summary>
    Greater = 3,
}

/// <summary>One condition of a <see cref="BatchOperation"/>.</summary>
/// <param name="Key">The key.</param>
/// <param name="Target">The part of the key.</param>
/// <param name="Relation">
/// How it must relate to <paramref name="Value"/> or <paramref name="Number"/>. Values can only be compared for equality.
/// </param>
/// <param name="Value">With <see cref="CompareTarget.Value"/>: the value.</param>
/// <param name="Number">With all others: the number.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.Compare")]
public sealed record Compare(
    [property: Id(0)] ReadOnlyMemory<byte> Key,
    [property: Id(1)] CompareTarget Target,
    [property: Id(2)] CompareRelation Relation,
    [property: Id(3)] ReadOnlyMemory<byte> Value,
    [property: Id(4)] ulong Number)
{
    /// <summary>
    /// For a condition that the key's last change is one revision: the value that it had then. Empty if the writer does not know it. It
    /// does not travel, but lets the client send the key's put as a <see cref="PatchOperation"/>.
    /// </summary>
    [field: NonSerialized]
    internal ReadOnlyMemory<byte> KnownValue { get; init; }

    /// <summary>The key exists.</summary>
    public static Compare Exists(ReadOnlyMemory<byte> key) => Version(key, CompareRelation.Greater, 0);

    /// <summary>The key is absent.</summary>
    public static Compare Absent(ReadOnlyMemory<byte> key) => Version(key, CompareRelation.Equal, 0);

    /// <summary>The key exists and has this value.</summary>
    public static Compare ValueEquals(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) => new(key, CompareTarget.Value, CompareRelation.Equal, value, 0);

    /// <summary>
    /// The revision that created the key must relate to the given one in this way; for example, it must be
    /// <see cref="CompareRelation.Less"/>. It is 0 if the key is absent.
    /// </summary>
    public static Compare CreateRevision(ReadOnlyMemory<byte> key, CompareRelation relation, Revision revision) =>
        new(key, CompareTarget.CreateRevision, relation, default, revision.Value);

    /// <summary>The revision of the key's last change must relate to the given one in this way. It is 0 if the key is absent.</summary>
    public static Compare ModifyRevision(ReadOnlyMemory<byte> key, CompareRelation relation, Revision revision) =>
        new(key, CompareTarget.ModifyRevision, relation, default, revision.Value);

    /// <summary>The key's version must relate to the given number in this way. It is 0 if the key is absent.</summary>
    public static Compare Version(ReadOnlyMemory<byte> key, CompareRelation relation, ulong version) => new(key, CompareTarget.Version, relation, default, version);

    /// <summary>
    /// Exactly so many keys begin with the prefix. Together with a condition on each known key, it shows that no other was created. It
    /// needs a keyspace with one shard.
    /// </summary>
    /// <param name="prefix">The prefix. It is not empty.</param>
    /// <param name="count">At most <see cref="BatchOperation.MaxCompares"/>, with all other counts of the batch.</param>
    public static Compare KeyCount(ReadOnlyMemory<byte> prefix, int count) =>
        new(prefix, CompareTarget.KeyCount, CompareRelation.Equal, default, (ulong)count);

    /// <summary>True if the condition holds for the key's entry. Null: the key is absent. One entry never meets a count.</summary>
    public bool HoldsOf(KeyValueEntry? present) => Target switch
    {
        CompareTarget.Value => present is not null && present.Value.Span.SequenceEqual(Value.Span),
        CompareTarget.CreateRevision => Relates(present?.CreateRevision.Value ?? 0),
        CompareTarget.ModifyRevision => Relates(present?.ModifyRevision.Value ?? 0),
        CompareTarget.KeyCount => false,
        _ => Relates(present?.Version ?? 0),
    };

    /// <summary>Says what is wrong with the condition, or null.</summary>
    public string? DescribeProblem() =>
        !Enum.IsDefined(Target) ? $"unknown comparison target {Target}"
        : !Enum.IsDefined(Relation) ? $"unknown comparison relation {Relation}"
        : Target == CompareTarget.Value && Relation != CompareRelation.Equal ? "values can only be compared for equality"
        : Target == CompareTarget.KeyCount && Relation != CompareRelation.Equal ? "a count of keys can only be compared for equality"
        : KeyLimits.DescribeKeyProblem(Key.Span) ?? KeyLimits.DescribeValueProblem(Value.Span);

    private bool Relates(ulong number) => Relation switch
    {
        CompareRelation.Equal => number == Number,
        CompareRelation.Less => number < Number,
        _ => number > Number,
    };
}
