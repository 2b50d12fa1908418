namespace MultiDc.Server.StateMachine;

/// <summary>Answers the retry of an applied write with the result that another log entry would get.</summary>
internal sealed partial class KeyValueStateMachine
{
    /// <summary>True if the session has recorded this write or a later one, so that applying it again would change nothing.</summary>
    public bool HasDecided(SessionId session, SessionSequence sequence) =>
        sessions.TryGet(session, out var record) && sequence.Value <= record.LastSequence.Value;

    /// <summary>The result of a write for which <see cref="HasDecided"/> is true.</summary>
    public async ValueTask<WriteResult> RecallAsync(SessionId session, SessionSequence sequence)
    {
        if (!sessions.TryGet(session, out var record) || sequence != record.LastSequence)
        {
            return new Unknown("the session has already made later writes");
        }

        return ResultOf(session, record, await AnswerOfAsync(session));
    }
}
