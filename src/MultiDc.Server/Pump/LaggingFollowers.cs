using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Lets a witness stand in for a degraded follower that needs an election timeout or more to store an entry. Its keepalives would otherwise
/// make every commit wait for it. The verdict alone is not enough, because the newest writes then exist in only one datacenter. A link that
/// cannot carry even a light load degrades nobody, so a much longer lag counts without a verdict, unless the load or the disk explains it.
/// Only the pump's own turns use this class.
/// </summary>
internal sealed class LaggingFollowers(RaftNode node, MemberFitness members, int electionTimeoutTicks)
{
    private const int UnexplainedTimeouts = 3;
    private const long LightBacklogBytes = 64 << 10;

    private readonly Dictionary<ReplicaId, Lag> lags = [];

    public void CountTicks(int ticks)
    {
        var configuration = node.Configuration;
        if (node.Role != RaftRole.Leader || configuration.Witnesses.IsEmpty)
        {
            lags.Clear();
            return;
        }

        foreach (var voter in configuration.Voters.Where(id => id != node.Id && !configuration.IsWitness(id)))
        {
            if (!lags.TryGetValue(voter, out var lag))
            {
                lags[voter] = lag = new(electionTimeoutTicks);
            }

            var match = node.MatchOf(voter) ?? LogIndex.Zero;
            lag.Measure(node.LastEntry.Index, match, ticks);
            if (members.IsWriting(voter) || node.BytesAfter(match) > LightBacklogBytes)
            {
                lag.Explain();
            }

            var isUnexplained = lag.IsUnexplainedFor(Math.Max(UnexplainedTimeouts, node.WitnessDelayTimeouts));
            if (isUnexplained || (lag.IsLong && members.Of(voter) == Fitness.Degraded))
            {
                node.ReportGone(voter);
            }
        }
    }

    private sealed class Lag(int limitTicks)
    {
        // At most one sample for each tick of the limit, because further ones would say nothing new.
        private readonly Queue<(LogIndex Last, long At)> unconfirmed = [];
        private long now;
        private long explainedAt;
        private LogIndex sampled;

        /// <summary>True if the follower is behind, and its oldest missing entry or its last confirmed one took the limit.</summary>
        public bool IsLong { get; private set; }

        /// <summary>True if its oldest missing entry has waited for this many times the limit since the last explanation.</summary>
        public bool IsUnexplainedFor(int timeouts) =>
            unconfirmed.TryPeek(out var oldest) && now - Math.Max(oldest.At, explainedAt) >= timeouts * limitTicks;

        public void Explain() => explainedAt = now;

        public void Measure(LogIndex last, LogIndex match, int ticks)
        {
            now += ticks;
            while (unconfirmed.TryPeek(out var oldest) && oldest.Last <= match)
            {
                IsLong = now - unconfirmed.Dequeue().At >= limitTicks;
            }

            IsLong |= unconfirmed.TryPeek(out var waiting) && now - waiting.At >= limitTicks;
            IsLong &= match < last;
            if (last > match && last > sampled && unconfirmed.Count <= limitTicks)
            {
                sampled = last;
                unconfirmed.Enqueue((last, now));
            }
        }
    }
}
