using System.Collections.Concurrent;
using MultiDc.Raft;

namespace MultiDc.TestingHost.Cluster;

/// <summary>Which Raft messages are lost on the way. Everything else, calls of clients included, still gets through.</summary>
internal sealed class RaftFaults
{
    private readonly ConcurrentDictionary<(DatacenterId From, DatacenterId To), byte> links = new();
    private readonly ConcurrentDictionary<ReplicaAddress, byte> replicas = new();
    private readonly ConcurrentDictionary<ReplicaAddress, byte> unelectable = new();
    private readonly ConcurrentDictionary<ReplicaAddress, bool> unaware = new();
    private readonly ConcurrentDictionary<ShardId, byte> offering = new();
    private readonly ConcurrentDictionary<ShardId, byte> unacknowledged = new();
    private long dropped;

    /// <summary>How many messages were lost so far.</summary>
    public long Dropped => Interlocked.Read(ref dropped);

    /// <summary>Whether a leader of the shard has sent a commit offer.</summary>
    public bool HasSeenOffer(ShardId shard) => offering.ContainsKey(shard);

    /// <summary>Loses what one datacenter sends to another; the other direction stays.</summary>
    public void CutOneWay(DatacenterId from, DatacenterId to) => links[(from, to)] = 0;

    /// <summary>Loses what two datacenters send to each other.</summary>
    public void Cut(DatacenterId one, DatacenterId other)
    {
        CutOneWay(one, other);
        CutOneWay(other, one);
    }

    /// <summary>Loses what these datacenters send to each other.</summary>
    public void CutAll(IEnumerable<DatacenterId> datacenters)
    {
        foreach (var (one, other) in datacenters.SelectMany(one => datacenters.Where(other => other != one), ValueTuple.Create))
        {
            CutOneWay(one, other);
        }
    }

    /// <summary>Loses what one replica sends and what is sent to it.</summary>
    public void CutAround(ReplicaAddress replica) => replicas[replica] = 0;

    /// <summary>Loses what a replica asks others for to be elected. A leader goes on leading.</summary>
    public void KeepFromElection(ReplicaAddress replica) => unelectable[replica] = 0;

    /// <summary>
    /// Loses all answers to a leader from the moment in which it sends the change that removes it. So it never hears that this is
    /// committed.
    /// </summary>
    public void HideRemovalFrom(ReplicaAddress leader) => unaware[leader] = false;

    /// <summary>Keeps a shard's leader from hearing of new commits, although its followers still answer heartbeats.</summary>
    public void LoseAcknowledgements(ShardId shard) => unacknowledged[shard] = 0;

    /// <summary>Ends <see cref="LoseAcknowledgements"/>.</summary>
    public void DeliverAcknowledgements(ShardId shard) => unacknowledged.TryRemove(shard, out _);

    /// <summary>Lets everything through again.</summary>
    public void Heal()
    {
        links.Clear();
        replicas.Clear();
        unelectable.Clear();
        unaware.Clear();
        unacknowledged.Clear();
    }

    internal void Watch(ReplicaAddress from, RaftMessage message)
    {
        if (message is CommitOffer)
        {
            offering[from.Shard] = 0;
        }

        if (message is AppendRequest append && unaware.ContainsKey(from)
            && append.Entries.Any(entry => entry.Kind == EntryKind.Configuration
                && ConfigurationCodec.Decode(entry.Payload) is { IsJoint: false } next && !next.Contains(append.From)))
        {
            unaware[from] = true;
        }
    }

    internal bool LosesKindOf(ReplicaAddress from, RaftMessage message) => message switch
    {
        PreVoteRequest or VoteRequest => unelectable.ContainsKey(from),
        AppendAccepted => unacknowledged.ContainsKey(from.Shard),
        _ => false,
    };

    internal bool Loses(ReplicaAddress from, ReplicaPlace to)
    {
        var lost = links.ContainsKey((from.Datacenter, to.Datacenter)) || replicas.ContainsKey(from)
            || replicas.ContainsKey(ReplicaAddress.Of(from.Shard, to)) || unaware.GetValueOrDefault(ReplicaAddress.Of(from.Shard, to));
        if (lost)
        {
            Interlocked.Increment(ref dropped);
        }

        return lost;
    }
}
