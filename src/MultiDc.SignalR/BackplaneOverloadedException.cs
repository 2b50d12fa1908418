namespace MultiDc.SignalR;

/// <summary>This process has too many unfinished sends. No connection gets the message, so it is safe to send it again.</summary>
[GenerateSerializer, Alias("MultiDc.SignalR.BackplaneOverloadedException")]
public sealed class BackplaneOverloadedException(string message) : Exception(message);
