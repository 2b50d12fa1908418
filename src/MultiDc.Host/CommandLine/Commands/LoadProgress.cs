namespace MultiDc.CommandLine.Commands;

/// <summary>One line on a terminal that tells how far a load or a deletion is.</summary>
internal sealed class LoadProgress(Surroundings surroundings, TimeSpan period, string things = "rows")
{
    /// <summary>How often progress gets a line of its own where there is no terminal.</summary>
    public static readonly TimeSpan LogPeriod = TimeSpan.FromSeconds(10);

    private readonly Lock writing = new();
    private long shownAt = surroundings.Time.GetTimestamp();
    private bool shown;

    /// <summary>True if it is told without a terminal too.</summary>
    public bool IsLogged { get; init; }

    /// <summary>Tells it, unless something was told a moment ago.</summary>
    /// <param name="count">How many rows.</param>
    /// <param name="total">Of how many; null: nobody knows.</param>
    /// <param name="done">What was done with them.</param>
    public void Show(long count, long? total, string done)
    {
        if (!surroundings.ErrorIsTerminal && !IsLogged)
        {
            return;
        }

        lock (writing)
        {
            if (surroundings.Time.GetElapsedTime(shownAt) >= (surroundings.ErrorIsTerminal ? period : LogPeriod))
            {
                shownAt = surroundings.Time.GetTimestamp();
                shown = surroundings.ErrorIsTerminal;
                var line = total is null ? $"{count} {things} {done}" : $"{count} of {total} {things} {done}";
                surroundings.Error.Write(shown ? $"\r{line}" : line + surroundings.Error.NewLine);
            }
        }
    }

    /// <summary>Writes a line that stays.</summary>
    public void Notice(string text)
    {
        lock (writing)
        {
            End();
            surroundings.Error.WriteLine(text);
        }
    }

    /// <summary>What is written next stands on a line of its own.</summary>
    public void End()
    {
        lock (writing)
        {
            if (shown)
            {
                surroundings.Error.WriteLine();
                shown = false;
            }
        }
    }
}
