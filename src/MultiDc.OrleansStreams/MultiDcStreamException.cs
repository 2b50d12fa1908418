namespace MultiDc.OrleansStreams;

/// <summary>Why a stream has rejected an operation.</summary>
public enum StreamRejectionReason
{
    /// <summary>The stream or MultiDc could not be reached in time, or has denied access.</summary>
    Unavailable,

    /// <summary>A subscriber is too far behind, or a buffer is full. A later retry can succeed.</summary>
    Full,

    /// <summary>The operation exceeds a fixed limit, such as the size of an event.</summary>
    LimitExceeded,
}

/// <summary>Publishing to a stream, or changing one of its subscriptions, has failed.</summary>
[GenerateSerializer, Alias("MultiDc.StreamException")]
public abstract class MultiDcStreamException(string message) : OrleansException(message);

/// <summary>Nothing was stored, and nothing will be. It is safe to retry.</summary>
[GenerateSerializer, Alias("MultiDc.StreamRejectedException")]
public sealed class StreamRejectedException(StreamRejectionReason reason, string message) : MultiDcStreamException(message)
{
    /// <summary>Why the operation was rejected.</summary>
    [Id(0)]
    public StreamRejectionReason Reason { get; } = reason;
}

/// <summary>The events or the change may have been stored, or may still be. Publishing the events again can duplicate them.</summary>
[GenerateSerializer, Alias("MultiDc.StreamOutcomeUnknownException")]
public sealed class StreamOutcomeUnknownException(string message) : MultiDcStreamException(message);
