using MultiDc.Grains;

namespace MultiDc;

/// <summary>The keys that a watch covers: one key, or all keys with a prefix.</summary>
/// <param name="Bytes">The key, or the prefix.</param>
/// <param name="IsPrefix">Whether it is a prefix.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.WatchFilter")]
public readonly record struct WatchFilter([property: Id(0)] ReadOnlyMemory<byte> Bytes, [property: Id(1)] bool IsPrefix)
{
    /// <summary>
    /// True if changes may come a heartbeat late (100 ms) at a follower. Then the watch causes no messages between datacenters when a key
    /// changes. Use it to copy many keys.
    /// </summary>
    [Id(2)]
    public bool MayLag { get; init; }

    /// <summary>
    /// True if a watch of all keys also returns each <see cref="TransactionPart"/>, even one without changes.
    /// </summary>
    [Id(3)]
    public bool TellsTransactions { get; init; }

    /// <summary>
    /// True if the watch returns only the deletes that clients request, including those of absent keys. Other changes arrive as progress
    /// marks.
    /// </summary>
    [Id(4)]
    public bool OnlyDeletes { get; init; }

    /// <summary>Unless it is empty, only greater keys match.</summary>
    [Id(5)]
    internal ReadOnlyMemory<byte> After { get; init; }

    /// <summary>Unless it is empty, only smaller keys match.</summary>
    [Id(6)]
    internal ReadOnlyMemory<byte> Before { get; init; }

    /// <inheritdoc cref="ScanRequest.KeysOnly"/>
    [Id(7)]
    internal bool KeysOnly { get; init; }

    /// <inheritdoc cref="ScanRequest.ValuesOnlyOf"/>
    [Id(8)]
    internal byte[]? ValuesOnlyOf { get; init; }

    /// <summary>One key. Only its shard is watched, so all its changes come in order.</summary>
    public static WatchFilter Key(ReadOnlyMemory<byte> key) => new(key, false);

    /// <summary>
    /// All keys with the prefix. Empty: all keys. They are spread over all shards of the keyspace. But if the keyspace is split by hash and
    /// the prefix contains a whole <c>{tag}</c>, all these keys are in one shard, and only that is watched.
    /// </summary>
    public static WatchFilter Prefix(ReadOnlyMemory<byte> prefix) => new(prefix, true);

    /// <summary>True if the watch covers the key.</summary>
    public bool Matches(ReadOnlySpan<byte> key) =>
        IsPrefix ? key.StartsWith(Bytes.Span) && IsWithinBounds(key) : key.SequenceEqual(Bytes.Span);

    /// <summary>Describes what is wrong with the filter. Null if nothing is.</summary>
    public string? DescribeProblem() => TellsTransactions && !Bytes.IsEmpty ? "only a watch of all keys reports transactions"
        : TellsTransactions && OnlyDeletes ? "a watch of deletes does not report transactions"
        : !IsPrefix ? KeyLimits.DescribeKeyProblem(Bytes.Span)
        : Bytes.Length > KeyLimits.MaxKeyBytes ? $"the prefix has {Bytes.Length} bytes; keys have at most {KeyLimits.MaxKeyBytes}"
        : null;

    /// <summary>The changes that a scan needs. A silo of release 0.6.0 returns all under its prefix instead, with their values.</summary>
    internal static WatchFilter OfScan(ScanRequest scan)
    {
        var keys = scan.WithShortBounds();
        return Prefix(keys.Prefix) with
        {
            MayLag = true,
            After = keys.After.GetValueOrDefault(),
            Before = keys.Before.GetValueOrDefault(),
            KeysOnly = keys.KeysOnly,
            ValuesOnlyOf = keys.ValuesOnlyOf,
        };
    }

    internal bool NeedsValueOf(ReadOnlySpan<byte> key) => ScanRequest.NeedsValue(key, KeysOnly, ValuesOnlyOf);

    private bool IsWithinBounds(ReadOnlySpan<byte> key) =>
        (After.IsEmpty || key.SequenceCompareTo(After.Span) > 0) && (Before.IsEmpty || key.SequenceCompareTo(Before.Span) < 0);
}
