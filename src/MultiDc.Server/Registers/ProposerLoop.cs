using MultiDc.Raft.Paxos;
using MultiDc.Ring;

namespace MultiDc.Server.Registers;

/// <summary>Carries out the steps of proposals and reads: sends, and waits for a majority.</summary>
internal sealed class ProposerLoop(IAcceptorLinks links, KeyClaims claims, TimeProvider time)
{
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

            claims.NotePhase(time.GetElapsedTime(sentAt), step);
        }

        return step;
    }
}
