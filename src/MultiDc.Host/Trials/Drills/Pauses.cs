using MultiDc.Linearizability;
using MultiDc.Ring;

namespace MultiDc.Trials.Drills;

/// <summary>
/// How long shards did not serve. A pause is the time between two answers, of which the second one came after the fault began. It is
/// computed from the history, so it is what clients in all datacenters have seen.
/// </summary>
internal sealed class Pauses
{
    private readonly long[][] answers;

    /// <param name="history">All operations.</param>
    /// <param name="shards">The number of shards of the keyspace.</param>
    /// <param name="counts">Returns which operations count.</param>
    public Pauses(IEnumerable<Operation> history, int shards, Func<Operation, bool> counts)
    {
        var byShard = history.Where(operation => operation is { Result: OperationResult.Ok, End: not null } && counts(operation))
            .ToLookup(operation => ShardOf(operation.Key, shards), static operation => operation.End!.Value);
        answers = [.. Enumerable.Range(0, shards).Select(shard => byShard[shard].Order().ToArray())];
    }

    /// <summary>The pauses of writes.</summary>
    public static Pauses OfWrites(IEnumerable<Operation> history, int shards) =>
        new(history, shards, static o => o.Kind is OperationKind.Put or OperationKind.Delete or OperationKind.Cas && o.Output != "false");

    public static Pauses OfReads(IEnumerable<Operation> history, int shards) =>
        new(history, shards, static o => o.Kind == OperationKind.Get);

    /// <summary>
    /// Returns a percentile by nearest rank: of ten durations, the 99th percentile is the longest. Zero if there are none.
    /// </summary>
    public static TimeSpan Percentile(IEnumerable<TimeSpan> durations, int percentile) => durations.Order().ToArray() is { Length: > 0 } all
        ? all[Math.Max(0, (int)Math.Ceiling(percentile / 100.0 * all.Length) - 1)]
        : TimeSpan.Zero;

    public static int ShardOf(string key, int shards) =>
        HashRange.ShardOf(HashRange.HashOf(System.Text.Encoding.UTF8.GetBytes(key)), shards);

    /// <summary>True if each of these shards has answered after a time.</summary>
    public bool HaveAnswered(IEnumerable<int> shards, long after) => shards.All(shard => answers[shard] is [.., var last] && last > after);

    /// <summary>The longest pause of each of these shards between two times, which are in nanoseconds.</summary>
    public TimeSpan[] OfEach(IEnumerable<int> shards, long from, long to) =>
        [.. shards.Select(shard => TimeSpan.FromMicroseconds(Longest(answers[shard], from, to) / 1_000))];

    /// <summary>The longest pause of all these shards.</summary>
    public TimeSpan Longest(IEnumerable<int> shards, long from, long to) => OfEach(shards, from, to).DefaultIfEmpty(TimeSpan.Zero).Max();

    /// <summary>
    /// The longest time between two answers, or between the last answer and the end, in nanoseconds. The answers must be in order.
    /// </summary>
    internal static long Longest(long[] answers, long from, long to)
    {
        var (last, longest) = (from, 0L);
        foreach (var at in answers.Where(at => at > from && at <= to).Append(to))
        {
            longest = Math.Max(longest, at - last);
            last = at;
        }

        return longest;
    }
}
