using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// A command in the log of a shard. Its effect depends only on the command and the state: not on clocks, configuration or chance.
/// </summary>
internal abstract record KeyValueCommand
{
    /// <summary>
    /// The leader's reading of the shard's clock, which the pump fills in. Null if the command needs none. Only a write and an
    /// <see cref="ExpireKeysCommand"/> can have one.
    /// </summary>
    public ulong? ClockMilliseconds { get; init; }
}

/// <summary>Advances the shard's clock, and deletes the first keys whose deadlines have passed.</summary>
internal sealed record ExpireKeysCommand : KeyValueCommand
{
    public ExpireKeysCommand(ulong clockMilliseconds) => ClockMilliseconds = clockMilliseconds;
}

/// <summary>Opens a session. Its number is the index of this log entry.</summary>
internal sealed record OpenSessionCommand : KeyValueCommand
{
    public static readonly OpenSessionCommand Instance = new();
}

/// <summary>The leader has found that these leases have expired. Leases that were renewed meanwhile stay.</summary>
/// <param name="Leases">Each with its last renewal that the leader knew.</param>
internal sealed record ExpireLeasesCommand(System.Collections.Immutable.ImmutableArray<(LeaseId Lease, LogIndex RenewedAt)> Leases) : KeyValueCommand;

/// <summary>Deletes decisions that all participants have finished.</summary>
internal sealed record ForgetDecisionsCommand(System.Collections.Immutable.ImmutableArray<AttemptId> Attempts) : KeyValueCommand;

/// <summary>One write of a session.</summary>
internal sealed record WriteCommand(SessionId Session, SessionSequence Sequence, WriteOperation Operation) : KeyValueCommand;
