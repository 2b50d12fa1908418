using MultiDc.Raft;

namespace MultiDc.Server.Control.Balancing;

/// <summary>The silos that have a replica of a shard, by their numbers.</summary>
internal sealed record PlacedShard(ShardId Shard, IReadOnlyList<int> Silos);

/// <summary>A shard's replica moves from one silo to another. All three are numbers.</summary>
internal readonly record struct ShardMove(int Shard, int From, int To);

/// <summary>
/// Finds the smallest set of moves that brings the load of each silo into its range. So when one of them is done, the smallest set is one
/// smaller. That is why balancing ends, and no replica moves twice, whichever move is done first.
/// <para>
/// This is a minimum-cost flow, found by successive shortest paths. The nodes are the silos. Each path takes a replica from where there are
/// too many, and brings one to where there are too few. It costs the moves that it adds. Nearly always it is a single move. If the silos
/// that need a replica already have one of each of these shards, the path leads over other silos.
/// </para>
/// </summary>
internal sealed class FewestMoves
{
    private readonly IReadOnlyList<LoadRange> ranges;
    private readonly IReadOnlyList<PlacedShard> shards;
    private readonly int[] loads;
    private readonly bool[,] before;
    private readonly bool[,] after;
    private readonly Keyspace[] keyspaces;
    private readonly Keyspace[] keyspaceOf;
    private readonly List<int> moved = [];

    private FewestMoves(IReadOnlyList<LoadRange> ranges, IReadOnlyList<PlacedShard> shards)
    {
        (this.ranges, this.shards) = (ranges, shards);
        loads = new int[ranges.Count];
        before = new bool[shards.Count, ranges.Count];
        after = new bool[shards.Count, ranges.Count];
        var byName = new Dictionary<string, Keyspace>();
        keyspaceOf = new Keyspace[shards.Count];

        // The first shard comes last in the lists, where it is taken from.
        for (var shard = shards.Count - 1; shard >= 0; shard--)
        {
            var name = shards[shard].Shard.Keyspace;
            var keyspace = keyspaceOf[shard] = byName.TryGetValue(name, out var known) ? known : byName[name] = new(ranges.Count);
            foreach (var silo in shards[shard].Silos)
            {
                before[shard, silo] = after[shard, silo] = true;
                loads[silo]++;
                keyspace.Loads[silo]++;
                keyspace.Replicas++;
                keyspace.Unmoved[silo].Add(shard);
            }
        }

        keyspaces = [.. byName.OrderBy(static one => one.Key, StringComparer.Ordinal).Select(static one => one.Value)];
    }

    /// <summary>Finds the moves. Where no silo can take a replica, it stays, also if its silo has too many.</summary>
    /// <param name="ranges">The range of each silo.</param>
    /// <param name="shards">All shards. Where it makes no difference, the first ones move.</param>
    public static IReadOnlyList<ShardMove> Find(IReadOnlyList<LoadRange> ranges, IReadOnlyList<PlacedShard> shards)
    {
        var search = new FewestMoves(ranges, shards);
        while (search.TryImprove())
        {
        }

        return [.. search.moved.Distinct().SelectMany(search.MovesOf)];
    }

    private IEnumerable<int> Silos => Enumerable.Range(0, ranges.Count);

    // The replicas of a shard are alike, so only the sets of its silos count.
    private IEnumerable<ShardMove> MovesOf(int shard) =>
        Silos.Where(silo => before[shard, silo] && !after[shard, silo])
            .Zip(Silos.Where(silo => after[shard, silo] && !before[shard, silo]), (from, to) => new ShardMove(shard, from, to));

    private bool TryImprove()
    {
        var tooMany = Silos.Sum(silo => Math.Max(0, loads[silo] - ranges[silo].Most));
        var tooFew = Silos.Sum(silo => Math.Max(0, ranges[silo].Least - loads[silo]));

        // If these differ, silos within their range take or give the difference.
        var gives = Silos.Where(silo => loads[silo] > (tooFew > tooMany ? ranges[silo].Least : ranges[silo].Most)).ToArray();
        var takes = Silos
            .Where(silo => ranges[silo].MayTake && loads[silo] < (tooMany > tooFew ? ranges[silo].Most : ranges[silo].Least))
            .ToArray();
        return (tooMany > 0 || tooFew > 0) && (TryMove(gives, takes) || TryPath(gives, takes));
    }

    // From the fullest to the emptiest.
    private bool TryMove(int[] gives, int[] takes)
    {
        var emptiestFirst = takes.OrderBy(silo => (loads[silo] + 1) / ranges[silo].Share).ToArray();
        foreach (var from in gives.OrderByDescending(silo => loads[silo] / ranges[silo].Share))
        {
            foreach (var to in emptiestFirst)
            {
                if (ChooseShard(from, to) is { } shard)
                {
                    Move(new(shard, from, to));
                    return true;
                }
            }
        }

        return false;
    }

    // Of the keyspace that is spread least evenly over the two, so that a new silo gets its part of each.
    private int? ChooseShard(int from, int to)
    {
        var (chosen, best) = ((int?)null, double.NegativeInfinity);
        foreach (var keyspace in keyspaces)
        {
            var gain = (keyspace.Loads[from] - keyspace.Loads[to] - 1.0) / keyspace.Replicas;
            if (gain > best && keyspace.Unmoved[from].FindLastIndex(shard => !after[shard, to] && !before[shard, to]) is >= 0 and var index)
            {
                (chosen, best) = (keyspace.Unmoved[from][index], gain);
            }
        }

        return chosen;
    }

    private void Move(ShardMove move)
    {
        var (shard, from, to) = move;
        var keyspace = keyspaceOf[shard];
        (after[shard, from], after[shard, to]) = (false, true);
        loads[from]--;
        loads[to]++;
        keyspace.Loads[from]--;
        keyspace.Loads[to]++;
        if (before[shard, from])
        {
            keyspace.Unmoved[from].RemoveAt(keyspace.Unmoved[from].LastIndexOf(shard));
        }

        if (before[shard, to])
        {
            keyspace.Unmoved[to].Add(shard);
        }

        moved.Add(shard);
    }

    // Bellman and Ford. One more node, the pool, stands for all silos that may have one more or one less.
    private bool TryPath(int[] gives, int[] takes)
    {
        var pool = ranges.Count;
        var steps = FindSteps();
        var costs = new long[pool + 1];
        var last = new Step?[pool + 1];
        Array.Fill(costs, long.MaxValue);
        foreach (var silo in gives)
        {
            costs[silo] = 0;
        }

        var changed = true;
        for (var round = 0; changed; round++)
        {
            Invariant.Require(round <= pool + 1, "no replacement of some moves by others makes the set smaller");
            changed = false;
            foreach (var step in steps)
            {
                if (costs[step.From] < long.MaxValue && costs[step.From] + step.Cost < costs[step.To])
                {
                    (costs[step.To], last[step.To], changed) = (costs[step.From] + step.Cost, step, true);
                }
            }
        }

        if (takes.Length == 0 || takes.MinBy(silo => costs[silo]) is var end && costs[end] == long.MaxValue)
        {
            return false;
        }

        for (var step = last[end]; step is not null; step = last[step.From])
        {
            if (step.Shard is { } shard)
            {
                Move(new(shard, step.From, step.To));
            }
        }

        return true;
    }

    // The cheapest from each silo to each other. Of equally cheap paths, the shortest uses no shard twice. So a step costs a little too.
    private List<Step> FindSteps()
    {
        var pool = ranges.Count;
        var aMove = pool + 2;
        var cheapest = new Step?[pool, pool];
        for (var shard = 0; shard < shards.Count; shard++)
        {
            for (var from = 0; from < pool; from++)
            {
                for (var to = 0; after[shard, from] && to < pool; to++)
                {
                    var cost = 1 + (before[shard, to] ? 0 : aMove) - (before[shard, from] ? 0 : aMove);
                    if (!after[shard, to] && ranges[to].MayTake && !(cheapest[from, to]?.Cost <= cost))
                    {
                        cheapest[from, to] = new(from, to, cost, shard);
                    }
                }
            }
        }

        return
        [
            .. cheapest.OfType<Step>(),
            .. Silos.Where(silo => ranges[silo].MayTake && loads[silo] >= ranges[silo].Least && loads[silo] < ranges[silo].Most)
                .Select(silo => new Step(silo, pool, 1, null)),
            .. Silos.Where(silo => loads[silo] > ranges[silo].Least && loads[silo] <= ranges[silo].Most)
                .Select(silo => new Step(pool, silo, 1, null)),
        ];
    }

    private sealed record Step(int From, int To, long Cost, int? Shard);

    private sealed class Keyspace(int silos)
    {
        public int Replicas { get; set; }

        public int[] Loads { get; } = new int[silos];

        public List<int>[] Unmoved { get; } = [.. Enumerable.Range(0, silos).Select(static _ => new List<int>())];
    }
}
