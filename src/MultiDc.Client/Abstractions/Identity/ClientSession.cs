namespace MultiDc;

/// <summary>
/// A client's session with one shard. It is opened through the shard's log, and its number is the index of that log entry. So no number is
/// used twice (Ongaro's dissertation §6.3). A session has one write in progress at a time.
/// </summary>
/// <param name="Value">The log index of the opening entry; zero: none.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SessionId")]
public readonly record struct SessionId([property: Id(0)] ulong Value);

/// <summary>
/// Numbers the writes of a session, from 1. A retry has the number of the write that it repeats, so the write applies once.
/// </summary>
/// <param name="Value">The number.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SessionSequence")]
public readonly record struct SessionSequence([property: Id(0)] ulong Value);
