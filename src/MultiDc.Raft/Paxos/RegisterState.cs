using System.Collections.Immutable;

namespace MultiDc.Raft.Paxos;

/// <summary>What is decided for one key. Each state is made from an earlier one, so the decided ones form a chain.</summary>
/// <param name="Value">The value. Paxos does not look into it. Empty at first.</param>
/// <param name="Recent">
/// The ballots that made this state and those before it, oldest first, but only the last one of each proposer. That is enough, because a
/// proposer has one proposal for a key at a time. So a busy rival never makes it forget another's attempt.
/// </param>
internal sealed record RegisterState(ReadOnlyMemory<byte> Value, ImmutableArray<Ballot> Recent)
{
    /// <summary>How many proposers a state remembers. Part of the stored format.</summary>
    public const int MaxRecent = 64;

    /// <summary>The state of a key that was never written.</summary>
    public static RegisterState Initial { get; } = new(default, []);

    /// <summary>The state that a ballot makes from this one.</summary>
    public RegisterState Then(Ballot ballot, ReadOnlyMemory<byte> value) =>
        new(value, [.. Recent.Where(earlier => earlier.Proposer != ballot.Proposer).TakeLast(MaxRecent - 1), ballot]);

    /// <summary>Whether this state descends from the one that a ballot has made. Null if that is too long ago to tell.</summary>
    public bool? DescendsFrom(Ballot ballot) =>
        Recent.Contains(ballot) ? true
        : Recent.Any(later => later.Proposer == ballot.Proposer && later > ballot) ? null
        : Recent.Length < MaxRecent || Recent[0] < ballot ? false : null;
}
