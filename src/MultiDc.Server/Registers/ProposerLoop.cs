using MultiDc.Raft.Paxos;
using MultiDc.Ring;

namespace MultiDc.Server.Registers;

/// <summary>Carries out the steps of proposals and reads: sends, waits for a majority, and pauses after a lost ballot.</summary>
internal sealed class ProposerLoop(IAcceptorLinks links, TimeProvider time, Random random)
{
    private static readonly TimeSpan ShortestPhase = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LongestPhase = TimeSpan.FromMilliseconds(200);

    // Without a majority, an attempt can fail at once.
    private static readonly TimeSpan PauseWithoutMajority = TimeSpan.FromMilliseconds(50);

    private readonly Ballots ballots = new((ulong)random.NextInt64());
    private long usualPhaseTicks;

    /// <summary>About how long a rival's request to a majority takes. A datacenter that limps does not count in full.</summary>
    public TimeSpan Phase
    {
        get
        {
            var own = Math.Max(Volatile.Read(ref usualPhaseTicks), ShortestPhase.Ticks);
            return TimeSpan.FromTicks(Math.Min(Math.Clamp(links.LongestRoundTrip.Ticks, own, 4 * own), LongestPhase.Ticks));
        }
    }

    private ulong Clock => (ulong)Math.Max(0, (time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);

    public Ballot NextBallot()
    {
        lock (ballots)
        {
            return ballots.Next(Clock);
        }
    }

    /// <summary>Runs one attempt.</summary>
    /// <param name="keyspace">The keyspace, with the acceptors of this attempt.</param>
    /// <param name="key">The key.</param>
    /// <param name="step">The first step.</param>
    /// <param name="receive">Takes a reply, and returns the next step.</param>
    /// <param name="problems">Gets why acceptors have not answered, by their datacenters.</param>
    /// <returns>The first step that is no <see cref="Broadcast"/>.</returns>
    public async Task<Step> RunAsync(
        KeyspaceDescriptor keyspace, ReadOnlyMemory<byte> key, Step step, Func<int, AcceptorRequest, AcceptorReply?, Step?> receive,
        Action<DatacenterId, string> problems)
    {
        while (step is Broadcast { Request: var request })
        {
            var (bytes, sentAt) = (PaxosCodec.Encode(request), time.GetTimestamp());
            var calls = keyspace.Datacenters.Select(async (_, i) => (From: i, Answer: await links.AskAsync(keyspace, i, key, bytes)))
                .ToList();

            // Not Task.WhenEach: it goes through the thread pool, so the simulator could not repeat a run.
            while (calls.Count > 0)
            {
                var call = await Task.WhenAny(calls);
                calls.Remove(call);
                var (from, (reply, problem)) = await call;
                if (problem is not null)
                {
                    problems(keyspace.Datacenters[from], problem);
                }

                if (receive(from, request, reply) is { } next)
                {
                    step = next;
                    break;
                }
            }

            if (step is Decided)
            {
                usualPhaseTicks += (Math.Min(time.GetElapsedTime(sentAt).Ticks, LongestPhase.Ticks) - usualPhaseTicks) / 8;
            }
        }

        if (step is Lost lost)
        {
            lock (ballots)
            {
                ballots.Beat(lost.Rival, Clock);
            }
        }

        return step;
    }

    /// <summary>Lets the rival finish.</summary>
    public Task PauseAsync(Lost lost, int losses) =>
        Task.Delay(lost.Rival == default ? PauseWithoutMajority : Phase * Ballots.PauseInPhases(losses, random.NextDouble()), time);
}
