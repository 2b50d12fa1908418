namespace MultiDc.Server.Pump;

/// <summary>Identifies a write. All its attempts have the same id.</summary>
internal readonly record struct WriteId(SessionId Session, SessionSequence Sequence);
