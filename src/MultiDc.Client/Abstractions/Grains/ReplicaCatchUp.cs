namespace MultiDc.Grains;

/// <summary>A replica that is behind, as its leader sees it.</summary>
/// <param name="Replica">Its address.</param>
/// <param name="NeedsSnapshot">True until it has its snapshot. False if it needs only the log.</param>
/// <param name="BytesLeft">About how much it lacks of snapshot and log. Null until the shard's size is counted.</param>
/// <param name="SecondsLeft">About how long that takes. Null if that is not known, or if it does not gain.</param>
/// <param name="WriteBytesPerSecond">The rate to which the shard's writers are slowed. Null if they are not.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.ReplicaCatchUp")]
internal sealed record ReplicaCatchUp(
    [property: Id(0)] string Replica, [property: Id(1)] bool NeedsSnapshot, [property: Id(2)] long? BytesLeft,
    [property: Id(3)] long? SecondsLeft, [property: Id(4)] long? WriteBytesPerSecond);
