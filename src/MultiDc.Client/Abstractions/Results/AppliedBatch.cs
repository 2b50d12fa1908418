using System.Collections.Immutable;

namespace MultiDc;

/// <summary>One branch of a <see cref="Grains.BatchOperation"/> has run, completely and once. A retry gets the same result.</summary>
/// <param name="Revision">
/// The revision it made, of all keys that it changed. Over several shards, it is that of the keys in only one of them.
/// </param>
/// <param name="Succeeded">True if all comparisons held and <c>Then</c> has run. False if <c>Else</c> has run.</param>
/// <param name="Results">The results of the branch's operations, in their order.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.AppliedBatch")]
public sealed record AppliedBatch(Revision Revision, [property: Id(0)] bool Succeeded, [property: Id(1)] ImmutableArray<StepResult> Results) : Applied(Revision)
{
    /// <summary>For a batch over several shards: by the number of each other shard, the revision at which it took part.</summary>
    [Id(2)]
    internal Dictionary<int, Revision>? OtherShards { get; init; }

    /// <inheritdoc/>
    public bool Equals(AppliedBatch? other) => base.Equals(other) && Succeeded == other!.Succeeded && Results.SequenceEqual(other.Results);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(base.GetHashCode(), Succeeded, Results.Length);

    /// <summary>The result, with those of the first operations.</summary>
    public override string ToString() => ResultText.OfRecord(
        nameof(AppliedBatch), (nameof(Revision), Revision), (nameof(Succeeded), Succeeded),
        (nameof(Results), Results.IsDefault ? null : ResultText.OfList(Results)));
}

/// <summary>The result of one operation of a batch.</summary>
/// <param name="Entry">
/// For a <see cref="Grains.GetOperation"/>: the entry, with the changes of the operations before it. Null if the key was absent. In a
/// batch over several shards, a revision that the batch itself makes may be 0, which means that it is not known.
/// </param>
/// <param name="Number">For an add, append or max: the same as <see cref="AppliedNumber.Number"/>. Otherwise null.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.StepResult")]
public sealed record StepResult([property: Id(0)] KeyValueEntry? Entry = null, [property: Id(1)] long? Number = null)
{
    /// <summary>The result, without the members that are null.</summary>
    public override string ToString() => ResultText.OfRecord(nameof(StepResult), (nameof(Entry), Entry), (nameof(Number), Number));
}
