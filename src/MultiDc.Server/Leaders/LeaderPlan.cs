using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Leaders;

/// <summary>A handover that shall be tried.</summary>
internal readonly record struct LeaderMove(ReplicaAddress Leader, DatacenterId To, bool FollowsLoad);

/// <summary>What one round has found.</summary>
/// <param name="Keyspaces">Those for which no operator prefers a datacenter.</param>
/// <param name="Answering">The datacenters that have answered.</param>
/// <param name="Leaders">The leader of each shard that has one.</param>
/// <param name="Counts">The requests since the last round.</param>
internal sealed record LeaderRound(
    IReadOnlyList<KeyspaceDescriptor> Keyspaces, IReadOnlyList<DatacenterId> Answering, IReadOnlyList<ReplicaAddress> Leaders,
    IReadOnlyList<OriginCount> Counts);

/// <summary>Decides, round after round, which leaders move. It is only advice, so it is not stored: a new plan watches first.</summary>
internal sealed class LeaderPlan
{
    /// <summary>A datacenter gets leaders when it has answered in so many rounds in a row.</summary>
    public const int SteadyRounds = 4;

    private Dictionary<string, LoadTrend> trends = [];
    private Dictionary<DatacenterId, int> roundsUp = [];

    public List<LeaderMove> Next(LeaderRound round, TimeSpan now)
    {
        roundsUp = round.Answering.ToDictionary(static one => one, one => roundsUp.GetValueOrDefault(one) + 1);
        trends = round.Keyspaces.Where(static one => one.LeaderPolicy == LeaderPolicy.Auto)
            .ToDictionary(static one => one.Group, one => trends.GetValueOrDefault(one.Group) ?? new());
        var counts = round.Counts.ToLookup(static count => count.Group);
        var leaders = round.Leaders.ToLookup(static leader => leader.Shard.Keyspace);
        var (moves, spread) = (new List<LeaderMove>(), new List<KeyspaceDescriptor>());
        foreach (var keyspace in round.Keyspaces.Where(static one => one.LeaderPolicy is LeaderPolicy.Auto or LeaderPolicy.Spread))
        {
            var trend = trends.GetValueOrDefault(keyspace.Group);
            trend?.Observe(counts[keyspace.Group], [.. keyspace.Changed.FullDatacenters.Intersect(round.Answering)], now);
            if (keyspace.IsChangingReplicas || trend is { IsPending: true })
            {
                continue;
            }

            if (trend?.Target is { } target)
            {
                moves.AddRange(leaders[keyspace.Group].Where(at => at.Datacenter != target).Select(at => new LeaderMove(at, target, true)));
            }
            else
            {
                spread.Add(keyspace);
            }
        }

        var totals = spread.SelectMany(one => leaders[one.Group]).CountBy(static at => at.Datacenter).ToDictionary();
        return [.. moves, .. spread.SelectMany(keyspace => Spread(keyspace, leaders[keyspace.Group], totals))];
    }

    // Evens out the keyspace. Its odd leaders go where the fewest of all are, so keyspaces of one shard spread too.
    private IEnumerable<LeaderMove> Spread(
        KeyspaceDescriptor keyspace, IEnumerable<ReplicaAddress> leaders, Dictionary<DatacenterId, int> totals)
    {
        var led = keyspace.FullDatacenters.Where(one => roundsUp.GetValueOrDefault(one) >= SteadyRounds)
            .ToDictionary(static one => one, one => new Queue<ReplicaAddress>(leaders.Where(at => at.Datacenter == one)));
        while (led.Count > 1)
        {
            var (from, to) = (led.Keys.MaxBy(LoadOf), led.Keys.MinBy(LoadOf));
            var (own, all) = (LoadOf(from).Own - LoadOf(to).Own, LoadOf(from).All - LoadOf(to).All);
            if (own == 0 || (own == 1 && all <= 1))
            {
                yield break;
            }

            var leader = led[from].Dequeue();
            led[to].Enqueue(leader);
            (totals[from], totals[to]) = (totals[from] - 1, LoadOf(to).All + 1);
            yield return new(leader, to, false);
        }

        (int Own, int All) LoadOf(DatacenterId datacenter) => (led[datacenter].Count, totals.GetValueOrDefault(datacenter));
    }
}
