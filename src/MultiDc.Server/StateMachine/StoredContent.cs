using MultiDc.Grains;
using MultiDc.Storage;

namespace MultiDc.Server.StateMachine;

/// <summary>A readable form of a row of a shard's state, or of a command of its log. For tools that inspect a stopped store.</summary>
internal abstract record StoredContent
{
    /// <summary>Reads a row.</summary>
    /// <exception cref="FormatException">The row is not a row of a key-value state, or has a later version.</exception>
    public static StoredContent OfRow(StateRow row) => row.Key.Span switch
    {
        [StateRows.EntryPrefix, ..] => new StoredEntry(StateRows.DecodeEntry(StateRows.KeyOfEntryRow(row.Key), row.Value)),
        var key when StateRows.IsLeaseRow(key) => LeaseOf(StateRows.LeaseOfRow(key), StateRows.DecodeLease(row.Value.Span)),
        var key when StateRows.IsBoundKeyRow(key) => BoundKeyOf(StateRows.BoundKeyOfRow(row.Key), row.Value.Span),
        var key when key.SequenceEqual(StateRows.ClockKey.Span) => new StoredClock(StateRows.DecodeClock(row.Value.Span)),
        var key when StateRows.IsGuardRow(key) => GuardOf(StateRows.NameOfGuardRow(key), StateRows.DecodeGuard(row.Value.Span)),
        var key when StateRows.IsIntentRow(key) => IntentOf(StateRows.AttemptOfRow(row.Key), StateRows.DecodeIntent(row.Value)),
        var key when StateRows.IsDecisionRow(key) => new StoredDecision(StateRows.DecodeDecision(row)),
        var key when key.SequenceEqual(StateRows.SplitKey.Span) => new StoredSplit($"{StateRows.DecodeSplit(row.Value).Phase}"),
        var key when StateRows.IsTrackersRow(key) => new StoredTrackers(StateRows.DecodeTrackers(row.Value)),
        var key when StateRows.IsSplitMark(key) => new StoredSplit("Mark"),
        _ when StateRows.IsTransactionMark(row) => new StoredTransactionMark(),
        var key => SessionOf(StateRows.SessionOfRow(key), StateRows.DecodeSession(row.Value.Span), StateRows.DecodeAnswer(row.Value)),
    };

    /// <summary>Reads the payload of an entry of kind <see cref="EntryKind.Command"/>.</summary>
    /// <exception cref="FormatException">The payload is not a command, or has a later version.</exception>
    public static StoredContent OfCommand(ReadOnlyMemory<byte> payload) => KeyValueCommandCodec.Decode(payload) switch
    {
        OpenSessionCommand => new StoredSessionOpening(),
        ExpireLeasesCommand expire => new StoredLeaseExpiry([.. expire.Leases.Select(static lease => lease.Lease)]),
        ExpireKeysCommand expire => new StoredKeyExpiry(expire.ClockMilliseconds!.Value),
        ForgetDecisionsCommand forget => new StoredForgetting(forget.Attempts),
        SplitCommand step => new StoredSplit($"{step.Step}"),
        WriteCommand write => new StoredWrite(write.Session, write.Sequence, write.Operation),
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    private static StoredLease LeaseOf(LeaseId lease, LeaseRecord record) => new(lease, record.Ttl, record.RenewedAt, record.Keys);

    private static StoredBoundKey BoundKeyOf((LeaseId Lease, ReadOnlyMemory<byte> Key) bound, ReadOnlySpan<byte> row)
    {
        StateRows.CheckBound(row);
        return new(bound.Lease, bound.Key);
    }

    private static StoredIntent IntentOf(AttemptId attempt, (LogIndex PreparedAt, BatchOperation Part) row) =>
        new(attempt, row.PreparedAt, row.Part);

    private static StoredGuard GuardOf(string name, GuardRecord record) => new(name, record.Token, record.RaisedAt);

    private static StoredSession SessionOf(SessionId session, SessionRecord record, WriteAnswer? answer) => new(
        session,
        record.LastSequence,
        record.LastUsedAt,
        record.Outcome switch
        {
            SessionOutcome.None => null,
            SessionOutcome.Applied => StoredOutcome.Applied,
            SessionOutcome.PreconditionFailed => StoredOutcome.PreconditionFailed,
            SessionOutcome.WrongShard => StoredOutcome.WrongShard,
            SessionOutcome.NotAnInteger => StoredOutcome.NotAnInteger,
            SessionOutcome.OutOfRange => StoredOutcome.OutOfRange,
            SessionOutcome.FencingTokenStale => StoredOutcome.FencingTokenStale,
            SessionOutcome.LimitReached => StoredOutcome.LimitReached,
            SessionOutcome.LeaseNotFound => StoredOutcome.LeaseNotFound,
            SessionOutcome.TooManyTransactions => StoredOutcome.TooManyTransactions,
            SessionOutcome.TrackedKey => StoredOutcome.TrackedKey,
            _ => throw new System.Diagnostics.UnreachableException(),
        },
        record.OutcomeRevision,
        answer?.ToApplied(record.OutcomeRevision));
}

/// <summary>A row: a key with its value.</summary>
/// <param name="Entry">The key, the value and their revisions.</param>
internal sealed record StoredEntry(KeyValueEntry Entry) : StoredContent;

/// <summary>A row: a session.</summary>
/// <param name="Session">The session. Its number is the index of the entry that opened it.</param>
/// <param name="LastSequence">The number of its last write.</param>
/// <param name="LastUsedAt">The index of its last write, or of its opening.</param>
/// <param name="Outcome">The outcome of its last write. Null if it has not written.</param>
/// <param name="OutcomeRevision">The revision of that write.</param>
/// <param name="Answer">The result that a retry of that write gets. Null if that is only the revision.</param>
internal sealed record StoredSession(
    SessionId Session, SessionSequence LastSequence, LogIndex LastUsedAt, StoredOutcome? Outcome, Revision OutcomeRevision, Applied? Answer = null) : StoredContent;

/// <summary>A row: the greatest token that the shard has seen under a guard's name.</summary>
/// <param name="Name">The name.</param>
/// <param name="Token">The token.</param>
/// <param name="RaisedAt">The index of the first write with this token.</param>
internal sealed record StoredGuard(string Name, ulong Token, LogIndex RaisedAt) : StoredContent;

/// <summary>A row: a lease.</summary>
/// <param name="Lease">The lease.</param>
/// <param name="Ttl">The time to live after each renewal. Zero: it has expired, and ends when no transaction holds its keys.</param>
/// <param name="RenewedAt">The index of its last renewal.</param>
/// <param name="Keys">The number of keys that are bound to it.</param>
internal sealed record StoredLease(LeaseId Lease, TimeSpan Ttl, LogIndex RenewedAt, int Keys) : StoredContent;

/// <summary>A row: a key is bound to a lease.</summary>
internal sealed record StoredBoundKey(LeaseId Lease, ReadOnlyMemory<byte> Key) : StoredContent;

/// <summary>A command: these leases expire, unless they were renewed meanwhile.</summary>
/// <param name="Leases">The leases.</param>
internal sealed record StoredLeaseExpiry(IReadOnlyList<LeaseId> Leases) : StoredContent;

/// <summary>A row: the shard's clock, by which keys with a time to live end.</summary>
/// <param name="Milliseconds">Its last reading.</param>
internal sealed record StoredClock(ulong Milliseconds) : StoredContent;

/// <summary>A command: the shard's clock advances, and keys whose time to live is over are deleted.</summary>
/// <param name="ClockMilliseconds">The reading of the clock.</param>
internal sealed record StoredKeyExpiry(ulong ClockMilliseconds) : StoredContent;

/// <summary>A command: a session is opened.</summary>
internal sealed record StoredSessionOpening : StoredContent;

/// <summary>A command: a write of a session.</summary>
/// <param name="Session">The session.</param>
/// <param name="Sequence">The number of the write in the session.</param>
/// <param name="Operation">The operation.</param>
internal sealed record StoredWrite(SessionId Session, SessionSequence Sequence, WriteOperation Operation) : StoredContent;

/// <summary>The outcome of a write.</summary>
internal enum StoredOutcome
{
    /// <summary>It was applied.</summary>
    Applied,

    /// <summary>A compare-and-set found another value.</summary>
    PreconditionFailed,

    /// <summary>The key was not in the shard's range.</summary>
    WrongShard,

    /// <summary>The value was not an integer.</summary>
    NotAnInteger,

    /// <summary>The integer, value or results would have been too large.</summary>
    OutOfRange,

    /// <summary>The guard's token was smaller than an earlier one.</summary>
    FencingTokenStale,

    /// <summary>There was no room for another guard, another lease, or another key of a lease.</summary>
    LimitReached,

    /// <summary>The lease did not exist.</summary>
    LeaseNotFound,

    /// <summary>A shard had no room for another transaction.</summary>
    TooManyTransactions,

    /// <summary>A batch over several shards used a key that an index tracks.</summary>
    TrackedKey,
}
