namespace MultiDc.Raft;

/// <summary>A round for reads that the host carries out without messages: see <see cref="RaftNode.BeginProbedRound"/>.</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="Number">Its number among the rounds of heartbeats.</param>
/// <param name="Followers">The followers to probe.</param>
internal sealed record ProbedRound(Term Term, ulong Number, IReadOnlyList<ReplicaId> Followers);

/// <summary>
/// A read needs one fact from an answered heartbeat: at some moment after the read had come, the follower had not acted in a greater term
/// (§6.4). A host may have a cheaper way to learn that, a <i>probe</i>. Everything else stays as for any round: the leader must have
/// committed in its term, and must still lead when a quorum of its configuration has confirmed the round.
/// <para>
/// A probe proves nothing else. The follower has not heard it, so it renews no lease and no election timer. It does not show that the
/// follower works, so check-quorum ignores it. If a probe is lost, the next heartbeat confirms its reads.
/// </para>
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Begins a round for the reads that wait, if probes can replace all its heartbeats. Call it before <c>TryGetReady</c>, which
    /// sends heartbeats for the reads that still wait. The host must begin the probes after this call.
    /// </summary>
    /// <param name="answersProbes">True if the host can probe the follower now.</param>
    /// <returns>Null if no round has begun.</returns>
    public ProbedRound? BeginProbedRound(Predicate<ReplicaId> answersProbes)
    {
        ArgumentNullException.ThrowIfNull(answersProbes);
        if (leadership is not { Reads.NeedRound: true, Heartbeat.IsDue: false } leading
            || !TryFindQuickest(leading, out var quickest) || quickest.IsEmpty)
        {
            return null;
        }

        foreach (var follower in quickest)
        {
            if (!answersProbes(follower))
            {
                return null;
            }
        }

        leading.Reads.BeginRound(++leading.Round, ReadIndexOf(leading));
        return new(Term, leading.Round, quickest.ToArray());
    }

    /// <summary>Takes the outcome of a probe. It may come late, or never.</summary>
    /// <param name="round">What <see cref="BeginProbedRound"/> has returned.</param>
    /// <param name="follower">One of its followers.</param>
    /// <param name="isConfirmed">
    /// True if, at some moment after the round began, the follower had neither written nor said anything of a greater term than the
    /// round's. False if that is not known. Then all followers get a heartbeat at once.
    /// </param>
    public void ReportProbe(ProbedRound round, ReplicaId follower, bool isConfirmed)
    {
        ArgumentNullException.ThrowIfNull(round);
        if (leadership is not { } leading || round.Term != Term)
        {
            return;
        }

        Invariant.Require(round.Number <= leading.Round, "no round is answered before it is opened");
        if (isConfirmed && leading.Followers.Find(follower) is { } progress)
        {
            progress.ProbeAnswered(round.Number);
            ConfirmReads(leading);
        }

        var hasFailed = !isConfirmed || leading.Followers.IsNoVoter(follower);
        if (hasFailed && leading.Reads.FirstRound <= round.Number)
        {
            leading.Heartbeat.MakeDue();
        }
    }
}
