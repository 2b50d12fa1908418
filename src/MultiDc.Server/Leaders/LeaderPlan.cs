using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Leaders;

/// <summary>A handover that shall be tried.</summary>
internal readonly record struct LeaderMove(ReplicaAddress Leader, DatacenterId To, bool Gathers);

/// <summary>What one round has found.</summary>
/// <param name="Keyspaces">Those for which no operator prefers a datacenter.</param>
/// <param name="Answering">The datacenters that have answered.</param>
/// <param name="Leaders">The leader of each shard that has one.</param>
/// <param name="Counts">The requests since the last round.</param>
/// <param name="Trips">The round trips that the silos have reported.</param>
internal sealed record LeaderRound(
    IReadOnlyList<KeyspaceDescriptor> Keyspaces, IReadOnlyList<DatacenterId> Answering, IReadOnlyList<ReplicaAddress> Leaders,
    IReadOnlyList<OriginCount> Counts, IReadOnlyList<MeasuredTrip> Trips)
{
    /// <summary>The datacenters in which no silo accepts leaders.</summary>
    public IReadOnlyList<DatacenterId> Degraded { get; init; } = [];
}

/// <summary>Decides, round after round, which leaders move. It is only advice, so it is not stored: a new plan watches first.</summary>
internal sealed class LeaderPlan
{
    /// <summary>A datacenter gets leaders when it has answered in so many rounds in a row.</summary>
    public const int SteadyRounds = 4;

    /// <summary>For this time, the leaders that have left a degraded datacenter wait for its recovery instead of moving again.</summary>
    public static readonly TimeSpan RecoveryWait = TimeSpan.FromMinutes(10);

    private readonly Dictionary<DatacenterId, TimeSpan> degradedSince = [];
    private readonly Distances distances = new();
    private Dictionary<string, LoadTrend> trends = [];
    private Dictionary<DatacenterId, int> roundsUp = [];

    public List<LeaderMove> Next(LeaderRound round, TimeSpan now)
    {
        distances.Observe(round.Trips);
        round = round with { Answering = [.. round.Answering.Except(round.Degraded)] };
        roundsUp = round.Answering.ToDictionary(static one => one, one => roundsUp.GetValueOrDefault(one) + 1);
        trends = round.Keyspaces.Where(static one => one.LeaderPolicy == LeaderPolicy.Auto)
            .ToDictionary(static one => one.Group, one => trends.GetValueOrDefault(one.Group) ?? new());
        var awaited = FindAwaited(round, now);
        round = round with { Keyspaces = [.. round.Keyspaces.Where(one => !WaitsFor(awaited, one))] };
        var leaders = round.Leaders.ToLookup(static leader => leader.Shard.Keyspace);
        ObserveLoads(round, leaders, now);
        var (moves, spread) = (new List<LeaderMove>(), new List<KeyspaceDescriptor>());
        foreach (var keyspace in round.Keyspaces.Where(static one => one.LeaderPolicy is LeaderPolicy.Auto or LeaderPolicy.Spread))
        {
            var trend = trends.GetValueOrDefault(keyspace.Group);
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

    private List<DatacenterId> FindAwaited(LeaderRound round, TimeSpan now)
    {
        foreach (var healthy in round.Answering)
        {
            degradedSince.Remove(healthy);
        }

        foreach (var degraded in round.Degraded)
        {
            degradedSince.TryAdd(degraded, now);
        }

        return [.. degradedSince.Where(one => now - one.Value < RecoveryWait).Select(static one => one.Key)];
    }

    // Without a target, the leaders may belong anywhere. The plan is also new if the ring's leader has left the degraded datacenter.
    private bool WaitsFor(List<DatacenterId> awaited, KeyspaceDescriptor keyspace) =>
        trends.GetValueOrDefault(keyspace.Group)?.Target is { } target
            ? awaited.Contains(target)
            : keyspace.FullDatacenters.Any(awaited.Contains);

    // Leaders count where they are going, so that keyspaces which decide in the same round do not all pick the same datacenter in a tie.
    private void ObserveLoads(LeaderRound round, ILookup<string, ReplicaAddress> leaders, TimeSpan now)
    {
        var counts = round.Counts.ToLookup(static count => count.Group);
        var totals = round.Leaders.CountBy(DestinationOf).ToDictionary();
        foreach (var keyspace in round.Keyspaces.Where(one => trends.ContainsKey(one.Group)))
        {
            var own = leaders[keyspace.Group];
            var places = own.CountBy(static at => at.Datacenter).ToDictionary();
            AddToTotals(own, -1);
            trends[keyspace.Group].Observe(counts[keyspace.Group], new(keyspace.Changed, round.Answering, distances, places, totals), now);
            AddToTotals(own, 1);
        }

        void AddToTotals(IEnumerable<ReplicaAddress> some, int each)
        {
            foreach (var place in some.Select(DestinationOf))
            {
                totals[place] = totals.GetValueOrDefault(place) + each;
            }
        }
    }

    private DatacenterId DestinationOf(ReplicaAddress at) => trends.GetValueOrDefault(at.Shard.Keyspace)?.Destination ?? at.Datacenter;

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
