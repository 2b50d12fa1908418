using MultiDc.Trials.Drills.Watching;

namespace MultiDc.Trials.Drills.Checks;

/// <summary>A write to a watched key, and what became of it.</summary>
/// <param name="Shard">The shard of the key.</param>
/// <param name="Change">The key and its new value, in the form of <see cref="StreamWatcher"/> but without the revision.</param>
/// <param name="Revision">The revision. Null if the outcome is unknown.</param>
internal sealed record ToldWrite(int Shard, string Change, ulong? Revision);

/// <summary>
/// Checks recorded watches after a drill. Each watcher must have every change after its start exactly once, in the order of the revisions.
/// A write with an unknown outcome may appear once.
/// </summary>
/// <param name="Compared">The number of compared events, over all watchers.</param>
/// <param name="Differences">The first difference of each watcher and shard. Empty if there are none.</param>
internal sealed record StreamComparison(long Compared, IReadOnlyList<string> Differences)
{
    /// <summary>Compares the events with the changes in the log of each shard.</summary>
    public static StreamComparison WithLogs(IEnumerable<ToldStream> streams, string[][] logs)
    {
        var compared = 0L;
        var differences = new List<string>();
        foreach (var stream in streams)
        {
            var ending = stream.Problem is null ? "" : $"; it ended: {stream.Problem}";
            foreach (var (shard, log) in logs.Index())
            {
                var expected = After(stream.BegunAt[shard], log);
                compared += expected.Length;
                if (FindDifference(stream.Events[shard], expected, []) is { } found)
                {
                    differences.Add($"the watcher {stream.Name}, shard {shard}, after {found.At:n0} events: "
                        + $"told '{found.Told}', in the log '{found.Outstanding.FirstOrDefault()}'{ending}");
                }
            }
        }

        return new(compared, differences);
    }

    /// <summary>Compares the events, except for the end marks, with what the writers have recorded.</summary>
    public static StreamComparison WithWrites(IEnumerable<ToldStream> streams, IReadOnlyCollection<ToldWrite> writes)
    {
        var compared = 0L;
        var differences = new List<string>();
        var acknowledged = writes.Where(static write => write.Revision is not null).OrderBy(static write => write.Revision)
            .ToLookup(static write => write.Shard, static write => $"{write.Revision} {write.Change}");
        var unknown = writes.Where(static write => write.Revision is null).Select(static write => write.Change).ToArray();
        foreach (var stream in streams)
        {
            if (stream.Problem is { } problem)
            {
                differences.Add($"the watcher {stream.Name} ended: {problem}");
            }

            foreach (var (shard, events) in stream.Events.Index())
            {
                var told = Array.FindAll(events, static change => !change.Contains(WatcherPair.EndMark, StringComparison.Ordinal));
                compared += told.Length;
                if (FindDifference(told, After(stream.BegunAt[shard], acknowledged[shard]), [.. unknown]) is { } found)
                {
                    differences.Add($"the watcher {stream.Name}, shard {shard}: {Describe(found)}");
                }
            }
        }

        return new(compared, differences);
    }

    private static Difference? FindDifference(string[] told, string[] expected, HashSet<string> possible)
    {
        var next = 0;
        var last = 0UL;
        foreach (var (at, change) in told.Index())
        {
            var revision = RevisionOf(change);
            if (revision <= last)
            {
                return new(at, change, expected[next..], CameAfter: last);
            }

            last = revision;
            if (next < expected.Length && expected[next] == change)
            {
                next++;
            }
            else if (!possible.Remove(change.Split(' ', 2)[1]))
            {
                return new(at, change, expected[next..]);
            }
        }

        return next == expected.Length ? null : new(told.Length, null, expected[next..]);
    }

    private static string Describe(Difference found) => found switch
    {
        { Told: null } => $"'{found.Outstanding[0]}' is missing, and {found.Outstanding.Length - 1:n0} after it",
        { CameAfter: { } last } => $"event {found.At:n0}, '{found.Told}', came after revision {last}",
        _ => $"event {found.At:n0} is '{found.Told}', but '{found.Outstanding.FirstOrDefault("nothing")}' was next",
    };

    private static string[] After(ulong start, IEnumerable<string> changes) => [.. changes.Where(change => RevisionOf(change) > start)];

    private static ulong RevisionOf(string change) => ulong.Parse(change.AsSpan(0, change.IndexOf(' ', StringComparison.Ordinal)));

    // Told is null if the events end too early. Outstanding holds the expected changes that had not arrived by then.
    private sealed record Difference(int At, string? Told, string[] Outstanding, ulong? CameAfter = null);
}
