namespace MultiDc.Trials.Drills.Retrying;

/// <summary>The result of the retry-storm drill.</summary>
internal sealed class StormReport : DrillReport
{
    /// <summary>The maximum number of sessions that a shard remembers. Beyond it, the shard forgets the least recently used one.</summary>
    private const int MostSessions = 4_096;

    public required StormOptions Options { get; init; }

    public required TimeSpan Took { get; init; }

    /// <summary>The counter at the end.</summary>
    public required long Sum { get; init; }

    /// <summary>The sums in the answers to increments.</summary>
    public required IReadOnlyList<long> Answered { get; init; }

    /// <summary>The number of increments that were given up. They may have happened.</summary>
    public required long Undecided { get; init; }

    public required long AnswersLost { get; init; }

    public required ulong Elections { get; init; }

    /// <summary>The number of sessions of the shard that remembers most.</summary>
    public required int Sessions { get; init; }

    public override IReadOnlyList<string> Problems()
    {
        var problems = new List<string>();
        var sums = Answered.ToHashSet();
        if (sums.Count < Answered.Count)
        {
            problems.Add($"{Answered.Count - sums.Count:n0} increments were answered with another's sum");
        }

        if (Sum < Answered.Count || Sum > Answered.Count + Undecided)
        {
            problems.Add($"the counter is {Sum:n0} after {Answered.Count:n0} increments that were acknowledged "
                + $"and {Undecided:n0} that are undecided");
        }

        if (sums.Any(sum => sum < 1 || sum > Sum))
        {
            problems.Add("an increment was answered with a sum that the counter never had");
        }

        if (Answered.Count + Undecided != Options.Increments)
        {
            problems.Add($"{Answered.Count + Undecided:n0} of {Options.Increments:n0} increments came to something");
        }

        if (Sessions > MostSessions)
        {
            problems.Add($"{Sessions:n0} sessions are remembered, of at most {MostSessions:n0}");
        }

        return problems;
    }

    protected override IEnumerable<string> Describe() =>
    [
        $"increments   {Answered.Count:n0} acknowledged, {Undecided:n0} undecided, {Answered.Count / Took.TotalSeconds:n0}/s; "
            + $"{AnswersLost:n0} answers were lost and asked for again",
        $"counter      {Sum:n0}",
        $"elections    {Elections}",
        $"sessions     {Sessions:n0} remembered by the shard that remembers most, of at most {MostSessions:n0}",
    ];

    protected override object ToJson() => new
    {
        Drill = "retry-storm",
        Kept = IsKept,
        Problems = Problems(),
        Acknowledged = Answered.Count,
        Undecided,
        AnswersLost,
        Counter = Sum,
        Elections,
        Sessions,
        Seconds = Math.Round(Took.TotalSeconds, 1),
    };

}
