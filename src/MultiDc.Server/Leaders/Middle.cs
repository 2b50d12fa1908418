using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Server.Leaders;

/// <summary>Finds the datacenter from which a keyspace's leaders would answer its callers soonest, as of one round.</summary>
/// <param name="keyspace">The keyspace.</param>
/// <param name="answering">The datacenters that have answered.</param>
/// <param name="distances">The distances between them.</param>
/// <param name="ownLeaders">How many of the keyspace's shards each datacenter leads.</param>
/// <param name="otherLeaders">How many other shards each datacenter leads, or is about to lead.</param>
internal sealed class Middle(
    KeyspaceDescriptor keyspace, IReadOnlyList<DatacenterId> answering, Distances distances,
    IReadOnlyDictionary<DatacenterId, int> ownLeaders, IReadOnlyDictionary<DatacenterId, int> otherLeaders)
{
    // With more, a follower and the leader are not a quorum.
    private const int MaxReplicasForFollowers = 3;

    // An assumption, because gets and writes are counted together.
    private const double WriteShare = 0.5;

    private const double CallerShare = 0.05;
    private const double GatheredShare = 2.0 / 3;
    private const double MinGainShare = 0.1;
    private static readonly TimeSpan MinGain = TimeSpan.FromMilliseconds(2);

    /// <summary>The datacenters that can lead.</summary>
    public IReadOnlyList<DatacenterId> Able { get; } = [.. keyspace.FullDatacenters.Intersect(answering)];

    /// <summary>Where most leaders are already, for example by the decision of the ring's previous leader. Null: they are spread.</summary>
    public DatacenterId? GatheredAt =>
        Able.Where(one => ownLeaders.GetValueOrDefault(one) > keyspace.ShardCount * GatheredShare).Cast<DatacenterId?>().FirstOrDefault();

    /// <summary>Returns null if the callers, or a distance that matters, are not known.</summary>
    /// <param name="requests">The number of requests from each <see cref="RequestOrigin"/>.</param>
    /// <param name="favored">The first of these is chosen from which a move would gain too little.</param>
    public DatacenterId? Find(IReadOnlyDictionary<uint, long> requests, params ReadOnlySpan<DatacenterId?> favored)
    {
        var total = requests.Values.Sum();
        var callers = answering.Where(one => RequestsOf(one) >= total * CallerShare).ToArray();
        if (callers.Length == 0 || Able.Count == 0)
        {
            return null;
        }

        var waits = new Dictionary<DatacenterId, TimeSpan>();
        foreach (var place in Able)
        {
            var toQuorum = TripToQuorum(place);
            TimeSpan? wait = TimeSpan.Zero;
            foreach (var caller in callers)
            {
                var latency = distances.Between(caller, place) + (toQuorum * ShareAnsweredByLeader(caller, place));

                // All count equally. Callers near the leaders send more, so with weights a wrong place would confirm itself.
                wait += latency / callers.Length;
            }

            // The place that cannot be judged may be the best one.
            if (wait is null)
            {
                return null;
            }

            waits[place] = wait.Value;
        }

        return Choose(waits, favored);

        long RequestsOf(DatacenterId datacenter) => requests.GetValueOrDefault(RequestOrigin.Of(datacenter));
    }

    private DatacenterId Choose(Dictionary<DatacenterId, TimeSpan> waits, ReadOnlySpan<DatacenterId?> favored)
    {
        var least = waits.Values.Min();
        foreach (var one in favored)
        {
            if (one is { } place && waits.TryGetValue(place, out var wait)
                && (wait - least < MinGain || wait - least < wait * MinGainShare))
            {
                return place;
            }
        }

        return Able.Where(place => waits[place] - least < MinGain)
            .OrderBy(place => otherLeaders.GetValueOrDefault(place))
            .ThenByDescending(place => ownLeaders.GetValueOrDefault(place))
            .First();
    }

    // The caller's own follower answers the other requests, after one round trip to the leader.
    private double ShareAnsweredByLeader(DatacenterId caller, DatacenterId leader)
    {
        if (caller == leader || !Able.Contains(caller) || keyspace.Places.Length > MaxReplicasForFollowers)
        {
            return 1;
        }

        return keyspace.HasFollowerCommits ? 0 : WriteShare;
    }

    // As in Raft's CommitQuorum: a commit waits for replicas with data. Witnesses are asked afterwards, and only if those are too few.
    private TimeSpan? TripToQuorum(DatacenterId leader)
    {
        var majority = (keyspace.Places.Length / 2) + 1;
        var voters = keyspace.Places.Select(static place => place.Datacenter).Where(answering.Contains).ToArray();
        var withData = voters.Where(Able.Contains).ToArray();
        if (withData.Length >= majority)
        {
            return TripToNearest(leader, withData, majority);
        }

        var witnesses = voters.Where(one => !Able.Contains(one)).ToArray();
        return TripToNearest(leader, withData, withData.Length) + TripToNearest(leader, witnesses, majority - withData.Length);
    }

    private TimeSpan? TripToNearest(DatacenterId leader, DatacenterId[] voters, int needed)
    {
        var trips = voters.Select(voter => distances.Between(leader, voter)).Order().ToList();
        return trips.Count < needed || trips.Contains(null) ? null : trips[needed - 1];
    }
}
