using MultiDc.Server.StateMachine;

namespace MultiDc.Host.Salvage;

/// <summary>What a copy knows of transactions. Its keys are without its intents.</summary>
/// <param name="Intents">Its intents that would change keys.</param>
/// <param name="Commits">What it has committed as the decider: its decisions, and the last ones that its log has forgotten.</param>
/// <param name="Finished">The last commits of other shards that it has applied.</param>
/// <param name="KnownAfter">If it has committed a later attempt than this, that is in <paramref name="Commits"/>.</param>
internal sealed record SalvagedTransactions(
    IReadOnlyList<SalvagedIntent> Intents, IReadOnlyList<SalvagedCommit> Commits, IReadOnlyList<AttemptId> Finished, AttemptId KnownAfter);

/// <summary>What an intent does if it is committed.</summary>
/// <param name="Attempt">Its attempt.</param>
/// <param name="Keys">The keys that it sets or deletes.</param>
/// <param name="Entries">Where those that it sets are in the file.</param>
internal sealed record SalvagedIntent(AttemptId Attempt, IReadOnlyList<byte[]> Keys, SalvagedKeys Entries);

/// <summary>A committed attempt.</summary>
/// <param name="Attempt">The attempt.</param>
/// <param name="PreparedAt">For each other shard, the index of its prepare. Empty if the log no longer tells.</param>
internal sealed record SalvagedCommit(AttemptId Attempt, IReadOnlyDictionary<int, ulong> PreparedAt);
