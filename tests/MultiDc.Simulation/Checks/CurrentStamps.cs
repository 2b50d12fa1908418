using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Simulation;

/// <summary>
/// A silo confirms a stamp only while the replica has said nothing of a greater term, and has no later opening (§6.4). This sees a wrong
/// answer at once. <see cref="FreshReads"/> sees it only if a read becomes stale by it.
/// </summary>
internal sealed class CurrentStamps(Violations violations)
{
    /// <summary>Probes the sender's own silo at the worst moment: when the message leaves.</summary>
    public void Sending(ReplicaProcess process, ReplicaSender sender, RaftMessage message)
    {
        if (!sender.AnswersProbes || message is PreVoteRequest or PreVoteResponse || message.Term <= process.Sighting.TermSaid)
        {
            return;
        }

        var before = new ReplicaStamp(sender.OpeningId, process.Sighting.TermSaid.Value);
        process.Sighting.TermSaid = message.Term;
        Answering(process, [before], process.Stamps.AnswerAsync([before]).Result);
    }

    public void Answering(ReplicaProcess process, ImmutableArray<ReplicaStamp> asked, ImmutableArray<bool> told)
    {
        foreach (var (stamp, _) in asked.Zip(told).Where(static answer => answer.Second))
        {
            if (stamp.Term < process.Sighting.TermSaid.Value)
            {
                Report(process, stamp, $"it has spoken in term {process.Sighting.TermSaid}");
            }
            else if (process.Storage is not { IsLatest: true })
            {
                Report(process, stamp, "a later opening exists");
            }
        }
    }

    private void Report(ReplicaProcess process, ReplicaStamp stamp, string but) =>
        violations.Report(nameof(CurrentStamps), $"{process} confirms term {stamp.Term} to a probe, but {but}");
}
