namespace MultiDc.OrleansStreams.Runtime;

/// <summary>An event cannot be deserialized as the type of its subscription, so the handler was not called.</summary>
internal sealed class UnreadableEventException(string message, Exception? cause) : InvalidOperationException(message, cause);
