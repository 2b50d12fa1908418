namespace MultiDc.Grains;

/// <summary>A request for one page of a scan.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.ScanRequest")]
internal sealed record ScanRequest : ITicketedRequest
{
    // The record is not positional, because Orleans would then serialize After in addition to this field.
    [Id(1)]
    private readonly OptionalBytes sentAfter;

    [Id(4)]
    private readonly OptionalBytes sentBefore;

    /// <summary>Creates the request.</summary>
    public ScanRequest(ReadOnlyMemory<byte> Prefix, ReadOnlyMemory<byte>? After, int MaxEntries, TimeSpan Timeout)
    {
        this.Prefix = Prefix;
        this.After = After;
        this.MaxEntries = MaxEntries;
        this.Timeout = Timeout;
    }

    /// <summary>The prefix of the keys. Empty: all keys.</summary>
    [Id(0)]
    public ReadOnlyMemory<byte> Prefix { get; init; }

    /// <summary>Only greater keys are returned. Null: start at the first key with the prefix.</summary>
    public ReadOnlyMemory<byte>? After { get => sentAfter.Bytes; init => sentAfter = new(value); }

    /// <summary>The greatest number of entries to return. The replica may return fewer.</summary>
    [Id(2)]
    public int MaxEntries { get; init; }

    /// <summary>The time limit for the replica.</summary>
    [Id(3)]
    public TimeSpan Timeout { get; init; }

    /// <summary>
    /// Only smaller keys are returned. Null: no such limit.
    /// </summary>
    public ReadOnlyMemory<byte>? Before { get => sentBefore.Bytes; init => sentBefore = new(value); }

    /// <summary>True if the replica may leave out the values.</summary>
    [Id(5)]
    public bool KeysOnly { get; init; }

    /// <summary>
    /// True to return the greatest keys first.
    /// </summary>
    [Id(6)]
    public bool Backwards { get; init; }

    /// <inheritdoc cref="WriteRequest.Ticket"/>
    [Id(7)]
    public byte[]? Ticket { get; init; }

    /// <summary>True if any replica may answer from its own state, of any age.</summary>
    [Id(8)]
    internal bool MayBeStale { get; init; }

    /// <summary>The step of a consistent snapshot that this request takes, if any.</summary>
    [Id(9)]
    internal CutStep Cut { get; init; }

    /// <inheritdoc cref="WriteRequest.HasPriority"/>
    [Id(10)]
    internal bool HasPriority { get; init; }

    /// <summary>True if the reply may have <see cref="ScanReply.KeysLeftOut"/>.</summary>
    [Id(11)]
    internal bool CountsOnly { get; init; }

    /// <summary>See <see cref="RequestOrigin"/>.</summary>
    [Id(12)]
    internal uint Origin { get; init; }

    /// <summary>Only from silos.</summary>
    [Id(13)]
    internal SplitMessage? Split { get; init; }

    /// <summary>True if a follower may serve the page.</summary>
    [Id(14)]
    internal bool AllowsFollower { get; init; }

    /// <summary>
    /// For a <see cref="CutStep"/> with a prefix: the revision of the previous look.
    /// </summary>
    [Id(15)]
    internal Revision? LookedAt { get; init; }

    /// <summary>True to ask for <see cref="ScanReply.Trackers"/>.</summary>
    [Id(17)]
    internal bool ReportsTrackers { get; init; }

    /// <summary>For <see cref="CutStep.Look"/>: true to wait until the intents that now write any of these keys have ended.</summary>
    [Id(18)]
    internal bool AwaitsIntents { get; init; }

    /// <summary>
    /// If it is set, the replica may leave out the value of a key unless these bytes first occur at its end or before a slash.
    /// </summary>
    [Id(19)]
    internal byte[]? ValuesOnlyOf { get; init; }

    /// <summary>The rule of <see cref="KeysOnly"/> and <see cref="ValuesOnlyOf"/>, which the watch of a scan follows too.</summary>
    public static bool NeedsValue(ReadOnlySpan<byte> key, bool keysOnly, byte[]? valuesOnlyOf)
    {
        if (keysOnly || valuesOnlyOf is null)
        {
            return !keysOnly;
        }

        var at = key.IndexOf(valuesOnlyOf);
        return at >= 0 && key[(at + valuesOnlyOf.Length)..] is [] or [(byte)'/', ..];
    }

    public bool NeedsValueOf(ReadOnlySpan<byte> key) => NeedsValue(key, KeysOnly, ValuesOnlyOf);

    /// <summary>True if the key is in what is left of the scan.</summary>
    public bool Covers(ReadOnlySpan<byte> key) => key.StartsWith(Prefix.Span)
        && (After is not { } after || key.SequenceCompareTo(after.Span) > 0)
        && (Before is not { } before || key.SequenceCompareTo(before.Span) < 0);

    /// <summary>Returns the arguments of the constructor.</summary>
    public void Deconstruct(out ReadOnlyMemory<byte> Prefix, out ReadOnlyMemory<byte>? After, out int MaxEntries, out TimeSpan Timeout)
    {
        Prefix = this.Prefix;
        After = this.After;
        MaxEntries = this.MaxEntries;
        Timeout = this.Timeout;
    }

    /// <summary>Selects the same keys with bounds of a limited size. A byte more than the longest key decides every comparison.</summary>
    public ScanRequest WithShortBounds()
    {
        const int Decisive = KeyLimits.MaxKeyBytes + 1;
        var request = this;
        if (After is { Length: > Decisive } after)
        {
            request = request with { After = after[..Decisive] };
        }

        if (Before is { Length: > Decisive } before)
        {
            request = request with { Before = before[..Decisive] };
        }

        return request;
    }
}

/// <summary>A page of a scan, or why there is none.</summary>
/// <param name="Entries">The entries, in key order.</param>
/// <param name="HasMore">True if more keys follow the last one, in the order of the page.</param>
/// <param name="Rejection">Why the page was not served. Null if it was.</param>
/// <param name="Revision">The revision of the shard at which the page was read.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ScanReply")]
internal sealed record ScanReply(
    [property: Id(0)] IReadOnlyList<KeyValueEntry> Entries, [property: Id(1)] bool HasMore, [property: Id(2)] ReadRejected? Rejection,
        [property: Id(3)] Revision Revision = default)
{
    /// <summary>True if the entries are in descending order, as requested by <see cref="ScanRequest.Backwards"/>.</summary>
    [Id(4)]
    public bool IsBackwards { get; init; }

    /// <summary>
    /// For a <see cref="CutStep"/>: no key with the prefix has changed after this revision. Null if an intent may change one.
    /// </summary>
    [Id(5)]
    internal Revision? UnchangedSince { get; init; }

    /// <summary>How many keys the page has before its entries. If more follow, the entries have at least its last key.</summary>
    [Id(6)]
    internal long KeysLeftOut { get; init; }

    /// <summary>The answer to <see cref="ScanRequest.Split"/>.</summary>
    [Id(7)]
    internal SplitMessage? Split { get; init; }

    /// <summary>For a <see cref="CutStep"/>: the time until the leader will pause writes again.</summary>
    [Id(8)]
    internal TimeSpan? RestsFor { get; init; }

    /// <summary>For a <see cref="CutStep"/>: true if the leader is pausing writes.</summary>
    [Id(9)]
    internal bool IsPaused { get; init; }

    /// <summary>The trackers of the indexes that the scan overlaps, at the page's revision.</summary>
    [Id(10)]
    internal IndexTracker[]? Trackers { get; init; }

    /// <summary>
    /// For a linearizable page or look: no step of a transaction follows this revision. Zero if the shard never had one, and null from a
    /// silo of the previous release.
    /// </summary>
    [Id(11)]
    internal Revision? LastTransaction { get; init; }
}
