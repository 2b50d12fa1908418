namespace MultiDc.Trials.Drills.Checks;

/// <summary>A worker has seen what must not happen. The message is the evidence.</summary>
internal sealed class ViolationException(string message) : Exception(message);
