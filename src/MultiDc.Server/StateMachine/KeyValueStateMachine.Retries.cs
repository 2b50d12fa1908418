using MultiDc.Grains;

namespace MultiDc.Server.StateMachine;

/// <summary>Answers the retry of an applied write with the result that another log entry would get, and ends old results.</summary>
internal sealed partial class KeyValueStateMachine
{
    // A write with this number closes its session, because no other one can follow it.
    private static readonly SessionSequence Closing = new(ulong.MaxValue);

    private static readonly Rejected ExpiredSession =
        new(RejectionReason.SessionExpired, "the shard does not know the session, or has forgotten it");

    // The sessions whose last result has keys and values, which may have been deleted since.
    private readonly HashSet<SessionId> sessionsWithEntries = [];

    /// <summary>True if the session has recorded this write or a later one, so that applying it again would change nothing.</summary>
    public bool HasDecided(SessionId session, SessionSequence sequence) =>
        sessions.TryGet(session, out var record) && sequence.Value <= record.LastSequence.Value;

    /// <summary>The result of a write for which <see cref="HasDecided"/> is true.</summary>
    public async ValueTask<WriteResult> RecallAsync(SessionId session, SessionSequence sequence)
    {
        if (!sessions.TryGet(session, out var record) || sequence != record.LastSequence)
        {
            return ResultOfOvertakenWrite(record);
        }

        return ResultOf(session, record, await AnswerOfAsync(session));
    }

    /// <summary>
    /// Empty writes that close the sessions whose last result has keys and values and is no newer than an index. They replace that result.
    /// A client that comes back opens another session, as it does when the shard has forgotten its own.
    /// </summary>
    public WriteCommand[] CreateClosings(LogIndex upTo) =>
    [
        .. sessionsWithEntries.Where(session => Split.IsServing && sessions.TryGet(session, out var record) && record.LastUsedAt <= upTo)
            .Select(static session => new WriteCommand(session, Closing, BatchOperation.Of(null, null))),
    ];

    // Unless the session is closed, this is a delayed copy of a write. It may have been applied, but its result is forgotten.
    private static WriteResult ResultOfOvertakenWrite(SessionRecord record) =>
        record.LastSequence == Closing ? ExpiredSession : new Unknown("the session has already made later writes");

    private void NoteEntries(SessionId session, WriteAnswer? answer)
    {
        if (answer is not null && answer.Results.Any(static result => result.Entry is not null))
        {
            sessionsWithEntries.Add(session);
        }
        else
        {
            sessionsWithEntries.Remove(session);
        }
    }
}
