using System.Collections.Concurrent;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Confirms a leader's reads by probes of its followers' silos, where that is possible. Otherwise the node sends heartbeats.
/// <see cref="PublishedStamp"/> explains why this is safe.
/// </summary>
internal sealed class ProbedReads
{
    private readonly ReplicaPumpSetup setup;
    private readonly RaftNode node;
    private readonly PumpTurns turns;
    private readonly Predicate<ReplicaId> answersProbes;
    private readonly ConcurrentDictionary<ReplicaId, ProbedPeer> peers = new(concurrencyLevel: 1, capacity: 3);

    public ProbedReads(ReplicaPumpSetup setup, RaftNode node, PumpTurns turns)
    {
        (this.setup, this.node, this.turns) = (setup, node, turns);
        answersProbes = id => peers.TryGetValue(id, out var peer) && peer.Queue.TryOpen(peer.Address);
    }

    private sealed record ProbedPeer(ReplicaAddress Address, Guid OpeningId, ProbeQueue Queue, ReplicaFrame Header);

    /// <summary>Learns a member's opening from its frame. The frame must not be a stranger's. Can be called from any thread.</summary>
    public void Learn(ReplicaId member, ReplicaFrame frame)
    {
        var isKnown = peers.TryGetValue(member, out var known);
        if (isKnown && !frame.AnswersProbes)
        {
            // It has moved to a store that cannot answer probes.
            peers.TryRemove(member, out _);
        }
        else if (frame.AnswersProbes && setup.Probes is { } probes && known?.OpeningId != frame.OpeningId)
        {
            peers[member] = new(frame.Sender.Replica, frame.OpeningId, probes.To(frame.StoreId), frame with { Messages = default });
        }
    }

    /// <summary>Probes for the reads that wait for a round. Call this on the pump's turn, before the node is asked for a Ready.</summary>
    public void Begin()
    {
        if (node.BeginProbedRound(answersProbes) is not { } round)
        {
            return;
        }

        foreach (var follower in round.Followers)
        {
            if (!peers.TryGetValue(follower, out var peer))
            {
                node.ReportProbe(round, follower, false);
                continue;
            }

            peer.Queue.Add(
                new(setup.Sender.Address, peer.Address, new(peer.OpeningId, round.Term.Value)),
                isConfirmed => turns.Continue(() => Take(round, follower, peer, isConfirmed)));
        }
    }

    private void Take(ProbedRound round, ReplicaId follower, ProbedPeer peer, bool isConfirmed)
    {
        // An opening whose frames no longer count confirms nothing.
        isConfirmed &= setup.ListensTo?.Invoke(peer.Header) ?? true;
        if (!isConfirmed)
        {
            // Its next frame says which opening it has now. Until then, it gets heartbeats.
            peers.TryRemove(KeyValuePair.Create(follower, peer));
            setup.Metrics.ProbeFallbacks.Add(1);
        }

        node.ReportProbe(round, follower, isConfirmed);
    }
}
