namespace MultiDc.Grains;

/// <summary>What a <see cref="ScanRequest"/> does for a <see cref="Cut"/>, instead of reading keys. The numbers are on the wire.</summary>
internal enum CutStep
{
    /// <summary>The request is an ordinary scan.</summary>
    None = 0,

    /// <summary>Returns the shard's revision and <see cref="ScanReply.UnchangedSince"/>, linearizably.</summary>
    Look = 1,

    /// <summary>The same, but first the leader lets new writes wait. It needs the right to write the keyspace.</summary>
    Pause = 2,

    /// <summary>The same, but first the leader ends its pause. It needs that right too.</summary>
    Resume = 3,

    /// <summary>The same, but first the leader prolongs its pause. It needs that right too.</summary>
    Prolong = 4,
}

/// <summary>One revision for each shard, such that all of them belong to the same moment.</summary>
internal static class Cut
{
    /// <summary>A pause ends by itself after this time.</summary>
    public static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(2);

    /// <summary>A pause that is prolonged ends after this time at the latest.</summary>
    public static readonly TimeSpan MaxProlongedPause = TimeSpan.FromSeconds(6);

    /// <summary>After a pause, a leader begins no other for this many times its length.</summary>
    public const int RestsOfPause = 4;

    /// <summary>True if the revisions of a round of looks are a cut. The second round must begin after the first has ended.</summary>
    /// <remarks>
    /// Take a moment between the rounds. No key has changed around it. A transaction that was committed by then had prepared before the
    /// second round, and that found no intent. So it has finished, and it did so before the first round.
    /// </remarks>
    public static bool IsExact(IReadOnlyList<ScanReply> first, IReadOnlyList<ScanReply> second) => first.Zip(second).All(static looks =>
        looks.First.Rejection is null && looks.Second.UnchangedSince is { } since && since.Value <= looks.First.Revision.Value);

    /// <summary>True if one look is a cut of keys that are all in its shard: without an intent, the shard has their true values.</summary>
    public static bool IsExact(ScanReply only) => only is { Rejection: null, UnchangedSince: not null };
}
