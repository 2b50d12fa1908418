namespace MultiDc.Raft.Paxos;

/// <summary>The replies to one request. Each acceptor counts once.</summary>
internal sealed class Replies(AcceptorRequest request, int acceptors)
{
    private readonly AcceptorReply?[] replies = new AcceptorReply?[acceptors];
    private readonly bool[] hasEnded = new bool[acceptors];

    public AcceptorRequest Request => request;

    public bool HasMajority => replies.Count(static reply => reply is Promise or Accepted) > acceptors / 2;

    /// <summary>True if too many have refused or failed.</summary>
    public bool IsHopeless => replies.Where((reply, i) => !hasEnded[i] || reply is Promise or Accepted).Count() <= acceptors / 2;

    /// <summary>The promise with the greatest accepted ballot.</summary>
    public Promise Latest => replies.OfType<Promise>().MaxBy(static promise => promise.Accepted)!;

    /// <summary>The acceptors that have told this ballot as their accepted one.</summary>
    public IEnumerable<int> ThatHold(Ballot ballot) =>
        Enumerable.Range(0, acceptors).Where(i => replies[i] is Promise promise && promise.Accepted == ballot);

    /// <returns>False if it answers another request, or if this acceptor has been counted.</returns>
    public bool TryAdd(int from, AcceptorRequest asked, AcceptorReply? reply)
    {
        if (!ReferenceEquals(asked, request) || hasEnded[from])
        {
            return false;
        }

        (replies[from], hasEnded[from]) = (reply, true);
        return true;
    }
}
