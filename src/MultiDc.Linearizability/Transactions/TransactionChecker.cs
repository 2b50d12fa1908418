namespace MultiDc.Linearizability;

/// <summary>
/// Looks for proofs that a history of transactions is not strictly serializable, by the list-append method of Elle (Kingsbury and Alvaro).
/// The longest read of a key gives the order of its appends. From that follows which transactions must come before which. A cycle is a
/// violation. The order of appends that nobody has read is unknown, so end a history with a read of every key.
/// </summary>
public static class TransactionChecker
{
    /// <summary>The greatest number of anomalies that are reported of each kind.</summary>
    public const int MaxAnomaliesOfKind = 10;

    /// <summary>Returns the anomalies that it finds. None: the history passes.</summary>
    /// <exception cref="ArgumentException">A number is appended to a key twice, or an Ok transaction has no proper end.</exception>
    public static IReadOnlyList<Anomaly> Check(IReadOnlyList<ListTransaction> history)
    {
        ArgumentNullException.ThrowIfNull(history);
        var keys = new Dictionary<string, ListHistory>();
        var found = new List<Anomaly>();
        for (var at = 0; at < history.Count; at++)
        {
            var transaction = history[at];
            if (transaction.Result == OperationResult.Ok && !(transaction.End >= transaction.Start))
            {
                throw new ArgumentException($"T{at} is Ok, so it needs an end that is not before its start", nameof(history));
            }

            foreach (var steps in transaction.Steps.GroupBy(static step => step.Key))
            {
                var list = keys.GetValueOrDefault(steps.Key) ?? (keys[steps.Key] = new(steps.Key, history, found));
                list.Add(at, steps);
            }
        }

        // A transaction with an unknown outcome has happened if somebody saw one of its numbers.
        var happened = history.Select(static transaction => transaction.Result == OperationResult.Ok).ToArray();
        var ordered = keys.Values.Where(list => list.FindOrder(happened)).ToArray();
        var graph = new DependencyGraph(history.Count);
        foreach (var list in ordered)
        {
            list.AddDependencies(graph, happened);
        }

        AddRealTime(graph, history, happened);
        found.AddRange(graph.FindCycles(MaxAnomaliesOfKind).Select(cycle => Describe(cycle, history)));
        return [.. found.GroupBy(static anomaly => anomaly.Name).SelectMany(static kind => kind.Take(MaxAnomaliesOfKind))];
    }

    // An edge for each pair would be too many. So the ends form a chain, and each start hangs on the last end before it.
    private static void AddRealTime(DependencyGraph graph, IReadOnlyList<ListTransaction> history, bool[] happened)
    {
        var all = Enumerable.Range(0, history.Count);
        var ended = all.Where(at => history[at].Result == OperationResult.Ok).OrderBy(at => history[at].End).ToArray();
        var (next, last) = (0, -1);
        foreach (var at in all.Where(one => happened[one]).OrderBy(one => history[one].Start))
        {
            for (; next < ended.Length && history[ended[next]].End < history[at].Start; next++)
            {
                var moment = graph.AddJunction();
                graph.Add(new(ended[next], moment, Dependency.RealTime));
                if (last >= 0)
                {
                    graph.Add(new(last, moment, Dependency.Onward));
                }

                last = moment;
            }

            if (last >= 0)
            {
                graph.Add(new(last, at, Dependency.Onward));
            }
        }
    }

    private static Anomaly Describe(Edge[] cycle, IReadOnlyList<ListTransaction> history)
    {
        var kind = cycle.Count(static edge => edge.Kind == Dependency.Missed) switch
        {
            0 => cycle.Any(static edge => edge.Kind == Dependency.Seen) ? AnomalyKind.G1c : AnomalyKind.G0,
            1 => AnomalyKind.GSingle,
            _ => AnomalyKind.G2Item,
        };
        var lines = cycle.Select(edge => $"\n  T{edge.From} (client {history[edge.From].Client}) comes before T{edge.To}: {Why(edge)}.");
        return new(
            kind, cycle.Any(static edge => edge.Kind == Dependency.RealTime), [.. cycle.Select(static edge => edge.From)],
            $"these transactions have no order.{string.Concat(lines)}\n  So T{cycle[0].From} comes before itself.");

        string Why(Edge edge) => edge.Kind switch
        {
            Dependency.Written => $"T{edge.To} appended {edge.Number} to '{edge.Key}' after a number of T{edge.From}",
            Dependency.Seen => $"T{edge.To} read {edge.Number} in '{edge.Key}', which T{edge.From} appended",
            Dependency.Missed => $"T{edge.From} read '{edge.Key}' without {edge.Number}, which T{edge.To} appended",
            _ => $"T{edge.From} ended at {history[edge.From].End} ns, and T{edge.To} began at {history[edge.To].Start} ns",
        };
    }
}
