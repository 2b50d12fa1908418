using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>A row: the shard has taken part in a transaction.</summary>
internal sealed record StoredTransactionMark : StoredContent;

/// <summary>A row: a prepared part of a transaction, which is not applied yet.</summary>
internal sealed record StoredIntent(AttemptId Attempt, LogIndex PreparedAt, BatchOperation Part) : StoredContent;

/// <summary>A row: a committed transaction that other shards may still have to finish.</summary>
internal sealed record StoredDecision(Decision Decision) : StoredContent;

/// <summary>A command: these decisions are deleted.</summary>
internal sealed record StoredForgetting(ImmutableArray<AttemptId> Attempts) : StoredContent;
