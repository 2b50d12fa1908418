namespace MultiDc.Linearizability;

/// <summary>The appends and reads of one key. It reports what is wrong without a cycle, and derives the dependencies.</summary>
internal sealed class ListHistory(string key, IReadOnlyList<ListTransaction> history, List<Anomaly> found)
{
    private const int MaxNumbersShown = 8;

    private readonly Dictionary<long, Append> appends = [];
    private readonly List<Read> reads = [];
    private IReadOnlyList<long> order = [];

    // Previous is the number that the same transaction appended before.
    private readonly record struct Append(int Writer, long? Previous, bool IsLast);

    // Foreign is the length without the reader's own appends.
    private readonly record struct Read(int Reader, IReadOnlyList<long> Numbers, int Foreign);

    /// <summary>Adds the steps of one transaction on this key.</summary>
    public void Add(int at, IEnumerable<ListStep> steps)
    {
        var own = new List<long>();
        foreach (var step in steps)
        {
            if (step is ListAppend append)
            {
                if (!appends.TryAdd(append.Number, new(at, own.Count > 0 ? own[^1] : null, false)))
                {
                    throw new ArgumentException($"the history appends {append.Number} to '{key}' twice, but numbers must be unique");
                }

                own.Add(append.Number);
            }
            else if (step is ListRead { Numbers: var numbers } && history[at].Result == OperationResult.Ok)
            {
                if (numbers.Skip(numbers.Count - own.Count).SequenceEqual(own))
                {
                    reads.Add(new(at, numbers, numbers.Count - own.Count));
                }
                else
                {
                    Report(AnomalyKind.Internal, $"T{at} appended {Show(own)} to '{key}', and then read {Show(numbers)}", at);
                }
            }
        }

        if (own.Count > 0)
        {
            appends[own[^1]] = appends[own[^1]] with { IsLast = true };
        }
    }

    /// <summary>Takes the longest read as the order, and marks the transactions that it shows. False if the key has no order.</summary>
    public bool FindOrder(bool[] happened)
    {
        if (reads.Count == 0)
        {
            return true;
        }

        var longest = reads.MaxBy(static read => read.Numbers.Count);
        order = longest.Numbers;
        var isSound = CheckNumbers(longest, happened);
        foreach (var read in reads)
        {
            var same = 0;
            while (same < read.Numbers.Count && read.Numbers[same] == order[same])
            {
                same++;
            }

            if (same < read.Numbers.Count)
            {
                Report(
                    AnomalyKind.IncompatibleOrder,
                    $"T{read.Reader} read {read.Numbers[same]} at position {same} of '{key}', and T{longest.Reader} read {order[same]}",
                    read.Reader, longest.Reader);
                CheckNumbers(read, happened);
                isSound = false;
            }
        }

        return isSound;
    }

    public void AddDependencies(DependencyGraph graph, bool[] happened)
    {
        for (var i = 1; i < order.Count; i++)
        {
            graph.Add(new(WriterAt(i - 1), WriterAt(i), Dependency.Written, key, order[i]));
        }

        var sawAll = new HashSet<int>();
        foreach (var read in reads)
        {
            if (read.Foreign > 0)
            {
                AddSeen(graph, read.Reader, order[read.Foreign - 1]);
            }

            if (read.Foreign < order.Count)
            {
                graph.Add(new(read.Reader, WriterAt(read.Foreign), Dependency.Missed, key, order[read.Foreign]));
            }
            else
            {
                sawAll.Add(read.Reader);
            }
        }

        AddUnread(graph, happened, sawAll);
    }

    private static string Show(IReadOnlyList<long> numbers) =>
        $"[{(numbers.Count > MaxNumbersShown ? "..., " : "")}{string.Join(", ", numbers.TakeLast(MaxNumbersShown))}]";

    private void AddSeen(DependencyGraph graph, int reader, long number)
    {
        var (writer, _, isLast) = appends[number];
        if (writer == reader)
        {
            Report(AnomalyKind.Internal, $"T{reader} read {number} in '{key}' before it appended that number", reader);
        }
        else if (!isLast)
        {
            Report(AnomalyKind.G1b, $"T{reader} read '{key}' up to {number}, but T{writer} appended more with it", reader, writer);
        }
        else
        {
            graph.Add(new(writer, reader, Dependency.Seen, key, number));
        }
    }

    // Appends that happened and that nobody read come after the whole order, and after all who read it.
    private void AddUnread(DependencyGraph graph, bool[] happened, HashSet<int> sawAll)
    {
        var seen = order.ToHashSet();
        var unread = appends.Where(pair => happened[pair.Value.Writer] && !seen.Contains(pair.Key))
            .Select(static pair => (pair.Value.Writer, Number: pair.Key)).DistinctBy(static one => one.Writer).ToArray();
        if (unread.Length == 0)
        {
            return;
        }

        // Through the junction, a reader that is also such a writer would come before itself. So the first of these gets edges of its own.
        // Each further one has missed the append of the first, which already closes a cycle.
        var junction = graph.AddJunction();
        (int Writer, long Number)? first = null;
        foreach (var one in unread)
        {
            graph.Add(new(junction, one.Writer, Dependency.Onward, key, one.Number));
            if (order.Count > 0)
            {
                graph.Add(new(WriterAt(order.Count - 1), one.Writer, Dependency.Written, key, one.Number));
            }

            if (sawAll.Remove(one.Writer))
            {
                first ??= one;
                graph.Add(new(one.Writer, first.Value.Writer, Dependency.Missed, key, first.Value.Number));
            }
        }

        foreach (var (writer, number) in first is null ? [] : unread)
        {
            graph.Add(new(first!.Value.Writer, writer, Dependency.Missed, key, number));
        }

        foreach (var reader in sawAll)
        {
            graph.Add(new(reader, junction, Dependency.Missed, key));
        }
    }

    private bool CheckNumbers(Read read, bool[] happened)
    {
        var (reader, before, seen) = (read.Reader, found.Count, new HashSet<long>());
        foreach (var number in read.Numbers)
        {
            if (!seen.Add(number))
            {
                Report(AnomalyKind.Duplicate, $"T{reader} read {number} twice in '{key}'", reader);
            }
            else if (!appends.TryGetValue(number, out var append))
            {
                Report(AnomalyKind.Garbage, $"T{reader} read {number} in '{key}', which nobody appended", reader);
            }
            else if (history[append.Writer].Result == OperationResult.Fail)
            {
                Report(AnomalyKind.G1a, $"T{reader} read {number} in '{key}', but T{append.Writer} was rejected", reader, append.Writer);
            }
            else
            {
                happened[append.Writer] = true;
                if (append.Previous is { } previous && !seen.Contains(previous))
                {
                    var text = $"T{reader} read {number} in '{key}' without {previous} before it, which T{append.Writer} appended first";
                    Report(AnomalyKind.Internal, text, reader, append.Writer);
                }
            }
        }

        return found.Count == before;
    }

    private int WriterAt(int position) => appends[order[position]].Writer;

    private void Report(AnomalyKind kind, string text, params int[] transactions) => found.Add(new(kind, false, transactions, text + "."));
}
