using MultiDc.CommandLine.Output;

namespace MultiDc.Trials.Drills;

/// <summary>The result of a drill.</summary>
internal abstract class DrillReport
{
    /// <summary>True if there was no violation, although the trial was strong enough to find one.</summary>
    public virtual bool IsKept => Problems().Count == 0 && Weakness is null;

    /// <summary>Why the trial was too weak to prove anything. Null if it was strong enough.</summary>
    protected virtual string? Weakness => null;

    /// <summary>The maximum number of problems in the report for people. The JSON report contains all.</summary>
    protected virtual int MostProblemsShown => int.MaxValue;

    protected virtual string Verdict =>
        IsKept ? "no violation"
        : Weakness is { } weakness && Problems().Count == 0 ? $"the trial proves nothing: {weakness}"
        : "VIOLATION";

    /// <summary>Describes the violations.</summary>
    public virtual IReadOnlyList<string> Problems() => [];

    /// <summary>Writes the report for people.</summary>
    public void Write(TextWriter output)
    {
        output.WriteLine();
        foreach (var line in Describe())
        {
            output.WriteLine(line);
        }

        foreach (var problem in Problems().Take(MostProblemsShown))
        {
            output.WriteLine($"problem      {problem}");
        }

        output.WriteLine($"VERDICT      {Verdict}");
    }

    /// <summary>Writes the report as one JSON object.</summary>
    public void WriteJson(TextWriter output) => JsonLine.Write(output, ToJson());

    /// <summary>The lines of the report before the problems.</summary>
    protected abstract IEnumerable<string> Describe();

    /// <summary>Returns an object with the members of the JSON object. Their names must not change.</summary>
    protected abstract object ToJson();

    protected static string Seconds(TimeSpan time) => $"{time.TotalSeconds:0.00} s";

    /// <summary>Converts to seconds, rounded to milliseconds.</summary>
    protected static double Rounded(TimeSpan time) => Math.Round(time.TotalSeconds, 3);

    protected static IEnumerable<string> DescribeRestarted(IReadOnlyList<string> silos) =>
        silos.Count == 0 ? [] : [$"restarted    {string.Join(", ", silos)}: ended by themselves and were started again"];
}
