using System.Globalization;

namespace MultiDc.Trials.Drills;

/// <summary>
/// The times when clients of one datacenter were served reads that may be stale, in nanoseconds since the start of the drill, and whether
/// the local datacenter served them.
/// </summary>
internal sealed class StaleReads
{
    private readonly List<(long At, bool IsHome)> served = [];

    public IReadOnlyList<(long At, bool IsHome)> Served => served;

    /// <summary>Adds a read that was served.</summary>
    public void Add(long at, bool isHome) => served.Add((at, isHome));

    /// <summary>The longest time between two answers, of which the second one came between these times.</summary>
    public TimeSpan LongestPause(long from, long to) => TimeSpan.FromMicroseconds(Pauses.Longest([.. served.Select(static read => read.At)], from, to) / 1_000);

    /// <summary>The number of reads that were served between these times, and how many of them the local datacenter served.</summary>
    public (int All, int AtHome) CountBetween(long from, long to)
    {
        var within = served.Where(read => read.At > from && read.At <= to).ToArray();
        return (within.Length, within.Count(static read => read.IsHome));
    }

    /// <summary>Writes one line for each read: the time, and 1 if the local datacenter served it.</summary>
    public void Write(string file) => File.WriteAllLines(file, served.Select(static read => string.Create(CultureInfo.InvariantCulture, $"{read.At} {(read.IsHome ? 1 : 0)}")));

    public static StaleReads Read(string file)
    {
        var reads = new StaleReads();
        foreach (var line in File.ReadLines(file))
        {
            reads.Add(long.Parse(line.AsSpan(0, line.Length - 2), CultureInfo.InvariantCulture), line[^1] == '1');
        }

        return reads;
    }
}
