namespace MultiDc.Grains;

/// <summary>
/// Asks a follower for the outcome of the write with the request's session and sequence, which the client sends to the leader at the same
/// time. It changes nothing, and never enters the log.
/// </summary>
[GenerateSerializer, Immutable, Alias("MultiDc.AwaitOutcomeOperation")]
internal sealed record AwaitOutcomeOperation() : WriteOperation(ReadOnlyMemory<byte>.Empty)
{
    public static AwaitOutcomeOperation Instance { get; } = new();
}
