using System.Numerics;
using MultiDc.Raft.Paxos;

namespace MultiDc.Simulation.Registers;

/// <summary>A state that some proposer has made.</summary>
/// <param name="state">What its accept has carried.</param>
/// <param name="parent">The state from which it was made. Null for the initial one.</param>
internal sealed class ChainState(RegisterState state, ChainState? parent)
{
    public RegisterState State => state;

    public ChainState? Parent => parent;

    /// <summary>This state and all from which it descends, newest first.</summary>
    public IEnumerable<ChainState> Lineage
    {
        get
        {
            for (var one = this; one is not null; one = one.Parent)
            {
                yield return one;
            }
        }
    }
}

/// <summary>
/// Sees all accepts for one key, and all votes. <c>OneStatePerBallot</c>: a ballot carries one state, even with other acceptors.
/// <c>OneChain</c>: of two decided states, the one with the greater ballot descends from the other.
/// </summary>
internal sealed class Chain(Violations violations)
{
    private readonly Dictionary<Ballot, ChainState> carried = new() { [default] = new(RegisterState.Initial, null) };
    private readonly Dictionary<(ulong Generation, Ballot Ballot), uint> voters = [];
    private Ballot lastDecided;

    /// <summary>The decided state with the greatest ballot.</summary>
    public ChainState Tip => carried[lastDecided];

    /// <summary>Notes an accept that a proposer sends. Returns its state if that is new.</summary>
    /// <param name="accept">The accept.</param>
    /// <param name="basis">The ballot whose state the proposer must build on, if this is the first accept of its ballot.</param>
    public ChainState? Send(Accept accept, Ballot basis)
    {
        if (carried.TryGetValue(accept.Ballot, out var known))
        {
            Require(known.State, "OneStatePerBallot", "carries two states");
            return null;
        }

        var found = carried[basis];
        var isNew = accept.State.Recent.Contains(accept.Ballot);
        Require(isNew ? found.State.Then(accept.Ballot, accept.State.Value) : found.State, "OneChain", $"does not build on {basis}");
        carried[accept.Ballot] = isNew ? new(accept.State, found) : found;
        return isNew ? carried[accept.Ballot] : null;

        void Require(RegisterState state, string check, string fault)
        {
            if (!state.Recent.SequenceEqual(accept.State.Recent) || !state.Value.Span.SequenceEqual(accept.State.Value.Span))
            {
                violations.Report(check, $"ballot {accept.Ballot} {fault}");
            }
        }
    }

    /// <summary>Notes that an acceptor has accepted a ballot.</summary>
    public void Vote(ulong generation, int acceptor, int acceptors, Ballot ballot)
    {
        var all = voters[(generation, ballot)] = voters.GetValueOrDefault((generation, ballot)) | (1u << acceptor);
        if (BitOperations.PopCount(all) > acceptors / 2)
        {
            Decide(ballot);
        }
    }

    /// <summary>Notes that a majority holds a ballot.</summary>
    public void Decide(Ballot ballot)
    {
        var (earlier, later) = ballot < lastDecided ? (ballot, lastDecided) : (lastDecided, ballot);
        if (!carried[later].Lineage.Contains(carried[earlier]))
        {
            violations.Report("OneChain", $"ballots {earlier} and {later} are decided, but the later state lacks the earlier one");
        }

        lastDecided = later;
    }
}
