namespace MultiDc.Linearizability;

/// <summary>Why one transaction must come before another.</summary>
[Flags]
internal enum Dependency
{
    /// <summary>Leaves a junction, and so continues the edge that entered it. Every search may use it.</summary>
    Onward = 0,

    /// <summary>Write-write: the second appended after the first.</summary>
    Written = 1,

    /// <summary>Write-read: the second read what the first appended.</summary>
    Seen = 2,

    /// <summary>Read-write: the first read a list without what the second appended.</summary>
    Missed = 4,

    /// <summary>The first ended before the second began.</summary>
    RealTime = 8,
}

internal readonly record struct Edge(int From, int To, Dependency Kind, string? Key = null, long Number = 0);

/// <summary>Transactions and their dependencies. A junction stands for the edges from all that enter it to all that it leads to.</summary>
internal sealed class DependencyGraph(int transactions)
{
    // Each try may search the whole graph.
    private const int MaxTriesToSimplify = 16;

    // The kind of one edge, and the kinds of the way back. The gravest anomalies come first.
    private static readonly (Dependency First, Dependency Back)[] Searches =
    [
        .. new[] { Dependency.Onward, Dependency.RealTime }.SelectMany(static time => new[]
        {
            (Dependency.Written, time | Dependency.Written),
            (Dependency.Seen, time | Dependency.Written | Dependency.Seen),
            (Dependency.Missed, time | Dependency.Written | Dependency.Seen | Dependency.Missed),
        }),
    ];

    private readonly List<List<Edge>> edges = [.. Enumerable.Range(0, transactions).Select(static _ => new List<Edge>())];

    public int AddJunction()
    {
        edges.Add([]);
        return edges.Count - 1;
    }

    public void Add(Edge edge)
    {
        if (edge.From != edge.To)
        {
            edges[edge.From].Add(edge);
        }
    }

    /// <summary>One cycle, without junctions, for each group of transactions that all depend on each other.</summary>
    public IEnumerable<Edge[]> FindCycles(int mostOfSearch)
    {
        var groups = FindComponents(Searches[^1].Back);
        if (groups.Distinct().Count() == groups.Length)
        {
            yield break;
        }

        var reported = new HashSet<int>();
        foreach (var (first, back) in Searches)
        {
            var components = FindComponents(back);
            var firsts = edges.SelectMany(static leaving => leaving)
                .Where(edge => edge.Kind == first && components[edge.From] == components[edge.To] && reported.Add(groups[edge.From]));
            foreach (var edge in firsts.Take(mostOfSearch))
            {
                // One stale read makes long cycles with reads that are right. The cycle that needs no other missed write points at it.
                var cycle = FindCycle(edge, back, components)!;
                var simpler = cycle.Where(static one => one.Kind == Dependency.Missed).Take(MaxTriesToSimplify)
                    .Select(one => FindCycle(one, back & ~Dependency.Missed, components)).FirstOrDefault(static found => found is not null);
                yield return WithoutJunctions(simpler ?? cycle);
            }
        }
    }

    private static Edge[] WithoutJunctions(Edge[] cycle)
    {
        var joined = new List<Edge>();
        foreach (var edge in cycle)
        {
            if (edge.Kind == Dependency.Onward)
            {
                joined[^1] = joined[^1] with { To = edge.To, Number = edge.Number };
            }
            else
            {
                joined.Add(edge);
            }
        }

        return [.. joined];
    }

    // The edge, and the way back through the fewest transactions.
    private Edge[]? FindCycle(Edge first, Dependency kinds, int[] components)
    {
        var (from, to) = (first.To, first.From);
        var reachedBy = new Dictionary<int, Edge>();
        var open = new PriorityQueue<Edge, int>();
        open.Enqueue(new(from, from, Dependency.Onward), 0);
        while (!reachedBy.ContainsKey(to) && open.TryDequeue(out var edge, out var length))
        {
            if (reachedBy.TryAdd(edge.To, edge))
            {
                open.EnqueueRange(edges[edge.To]
                    .Where(next => kinds.HasFlag(next.Kind) && components[next.To] == components[from])
                    .Select(next => (next, next.Kind == Dependency.Onward ? length : length + 1)));
            }
        }

        if (!reachedBy.ContainsKey(to))
        {
            return null;
        }

        var way = new Stack<Edge>();
        for (var node = to; node != from; node = way.Peek().From)
        {
            way.Push(reachedBy[node]);
        }

        return [first, .. way];
    }

    // Tarjan's strongly connected components, without recursion, because a history is too deep for the stack. 0 is "none yet".
    private int[] FindComponents(Dependency kinds)
    {
        var (component, number, low, done) = (new int[edges.Count], new int[edges.Count], new int[edges.Count], new int[edges.Count]);
        var (path, unplaced, visited) = (new Stack<int>(), new Stack<int>(), 0);
        for (var root = 0; root < edges.Count; root++)
        {
            if (number[root] == 0)
            {
                Enter(root);
            }

            while (path.TryPeek(out var node))
            {
                if (done[node] == edges[node].Count)
                {
                    path.Pop();
                    while (low[node] == number[node] && component[node] == 0)
                    {
                        component[unplaced.Pop()] = number[node];
                    }

                    continue;
                }

                // An edge to a new node is looked at again when the search returns from there.
                var edge = edges[node][done[node]];
                if (kinds.HasFlag(edge.Kind) && number[edge.To] == 0)
                {
                    Enter(edge.To);
                    continue;
                }

                done[node]++;
                if (kinds.HasFlag(edge.Kind) && component[edge.To] == 0)
                {
                    low[node] = Math.Min(low[node], low[edge.To]);
                }
            }
        }

        return component;

        void Enter(int node)
        {
            number[node] = low[node] = ++visited;
            path.Push(node);
            unplaced.Push(node);
        }
    }
}
