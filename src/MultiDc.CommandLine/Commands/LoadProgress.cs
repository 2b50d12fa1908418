namespace MultiDc.CommandLine.Commands;

/// <summary>One line on a terminal that tells how far a load or a deletion is; silent elsewhere.</summary>
internal sealed class LoadProgress(Surroundings surroundings, TimeSpan period, string things = "rows")
{
    private readonly Lock writing = new();
    private long shownAt = surroundings.Time.GetTimestamp();
    private bool shown;

    /// <summary>Tells it, unless something was told a moment ago.</summary>
    /// <param name="count">How many rows.</param>
    /// <param name="total">Of how many; null: nobody knows.</param>
    /// <param name="done">What was done with them.</param>
    public void Show(long count, long? total, string done)
    {
        if (!surroundings.ErrorIsTerminal)
        {
            return;
        }

        lock (writing)
        {
            if (surroundings.Time.GetElapsedTime(shownAt) >= period)
            {
                shownAt = surroundings.Time.GetTimestamp();
                shown = true;
                surroundings.Error.Write(total is null ? $"\r{count} {things} {done}" : $"\r{count} of {total} {things} {done}");
            }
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
