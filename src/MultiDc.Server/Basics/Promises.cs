namespace MultiDc.Server.Basics;

/// <summary>
/// What a replica must have had on its disk, according to its messages. It sends nothing before that is durable, except a leader's own
/// entries. Only the greatest term counts: to forget a promise of that term, a store must also have lost all later terms.
/// </summary>
/// <param name="Term">The greatest term of its messages. A replica's term never falls (dissertation §3.3).</param>
/// <param name="VotedFor">Its vote in that term, which never changes (§3.4). 0: unknown, or no vote.</param>
/// <param name="LastIndex">
/// The greatest index at which it had an entry of that very term. 0: unknown. Entries of a leader's own term are not replaced in that term
/// (§3.5), and only these commit anything (§3.6.2).
/// </param>
internal readonly record struct Promises(ulong Term, ulong VotedFor, ulong LastIndex)
{
    /// <summary>What a message proves about its sender.</summary>
    /// <param name="message">The message.</param>
    /// <param name="termAtMatch">
    /// For <see cref="AppendAccepted"/>, <see cref="HeartbeatRequest"/> and <see cref="AppendRequest"/>: the term of the entry that the
    /// message acknowledges or reports as committed, as the receiver knows it.
    /// </param>
    public static Promises Of(RaftMessage message, Term? termAtMatch = null) => message switch
    {
        // These are about a term that nobody has entered yet (§9.6).
        PreVoteRequest or PreVoteResponse { Granted: true } => default,
        VoteRequest vote => new(vote.Term.Value, vote.From.Value, 0),
        VoteResponse { Granted: true } vote => new(vote.Term.Value, vote.To.Value, 0),
        AppendAccepted accepted => Held(accepted.Term, termAtMatch, accepted.Match),

        // A leader reports only entries as committed that are on its own disk. But it may send entries before they are there
        // (Ready.Messages).
        HeartbeatRequest heartbeat => Held(heartbeat.Term, termAtMatch, heartbeat.Commit),
        AppendRequest append => Held(append.Term, termAtMatch, append.Commit),
        QuiesceRequest quiesce => Held(quiesce.Term, quiesce.Last.Term, quiesce.Last.Index),
        CommitOffer offer => Held(offer.Term, offer.Term, offer.Index),
        _ => new(message.Term.Value, 0, 0),
    };

    /// <summary>Combines this with <paramref name="other"/>. The order does not matter.</summary>
    public Promises And(Promises other) =>
        other.Term > Term ? other
        : other.Term < Term ? this
        : new(Term, VotedFor != 0 ? VotedFor : other.VotedFor, Math.Max(LastIndex, other.LastIndex));

    /// <summary>Describes what the presented store has lost. Null if nothing that is known here.</summary>
    public string? DescribeForgotten(Presentation presented) =>
        presented.Term < Term ? $"it had taken part in term {Term}, but its store ends at term {presented.Term}"
        : presented.Term > Term ? null
        : VotedFor != 0 && presented.VotedFor != VotedFor ? $"it had voted in term {Term}, but its store has lost that vote"
        : LastIndex > 0 && (presented.LastTerm != Term || presented.LastIndex < LastIndex)
            ? $"its log had reached {Term}/{LastIndex}, but its store ends at {presented.LastTerm}/{presented.LastIndex}"
        : null;

    private static Promises Held(Term spokenIn, Term? entryTerm, LogIndex index) => new(spokenIn.Value, 0, entryTerm == spokenIn ? index.Value : 0);
}
