namespace MultiDc.Client.Files;

/// <summary>The part of an external merge sort that is on disk.</summary>
internal sealed class SortedRuns<T>(IComparer<T> order, SpillFormat<T> format, string folder) : IDisposable
{
    // A merge holds one item of each run in memory, and an item can have more than 1 MiB.
    private const int RunsOfLevel = 16;

    // A run of one level is the merge of a whole level before it, so each item is rewritten only a few times.
    private readonly List<List<SpillFile<T>>> levels = [];

    /// <summary>Sorts the items and writes them to a file.</summary>
    public void Add(IEnumerable<T> items) => Add(items.Order(order), level: 0);

    /// <summary>Returns the items of all runs in order, together with those that are still in memory.</summary>
    public IEnumerable<T> Read(IEnumerable<T> rest) =>
        Merge(levels.SelectMany(static runs => runs).Select(static run => run.Read()).Append(rest.Order(order)));

    public void Dispose() => levels.ForEach(Close);

    private static void Close(List<SpillFile<T>> runs)
    {
        runs.ForEach(static run => run.Dispose());
        runs.Clear();
    }

    private void Add(IEnumerable<T> sorted, int level)
    {
        if (level == levels.Count)
        {
            levels.Add([]);
        }

        var runs = levels[level];
        runs.Add(new(format, folder));
        foreach (var item in sorted)
        {
            runs[^1].Add(item);
        }

        if (runs.Count == RunsOfLevel)
        {
            Add(Merge(runs.Select(static run => run.Read())), level + 1);
            Close(runs);
        }
    }

    private IEnumerable<T> Merge(IEnumerable<IEnumerable<T>> runs)
    {
        var heads = new PriorityQueue<IEnumerator<T>, T>(order);
        foreach (var run in runs)
        {
            Advance(run.GetEnumerator());
        }

        while (heads.TryDequeue(out var run, out var item))
        {
            yield return item;
            Advance(run);
        }

        void Advance(IEnumerator<T> run)
        {
            if (run.MoveNext())
            {
                heads.Enqueue(run, run.Current);
            }
        }
    }
}
