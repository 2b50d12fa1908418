namespace MultiDc.CommandLine.Loading;

/// <summary>Line numbers in ascending order, told as a few ranges however many they are.</summary>
internal sealed class LineNumbers
{
    private const int RangesTold = 10;
    private readonly List<(long First, long Last)> ranges = [];
    private long more;

    public void Add(long line)
    {
        if (ranges.Count > 0 && more == 0 && ranges[^1].Last is var last && line <= last + 1)
        {
            ranges[^1] = (ranges[^1].First, Math.Max(line, last));
        }
        else if (ranges.Count < RangesTold)
        {
            ranges.Add((line, line));
        }
        else
        {
            more++;
        }
    }

    /// <summary>Such as <c>lines 3, 7 to 9 and 12 more</c>.</summary>
    public override string ToString()
    {
        var told = string.Join(
            ", ",
            ranges.Select(static range => range.First == range.Last ? $"{range.First}" : $"{range.First} to {range.Last}"));
        return (ranges is [var (first, last)] && first == last && more == 0 ? "line " : "lines ")
            + told
            + (more > 0 ? $" and {more} more" : "");
    }
}
