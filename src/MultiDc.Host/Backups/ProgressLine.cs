using MultiDc.Backup;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;

namespace MultiDc.Host.Backups;

/// <summary>Tells people how far a backup is: one line on a terminal that changes, and notices everywhere.</summary>
internal sealed class ProgressLine(Surroundings surroundings) : IProgress<BackupProgress>
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    private readonly Lock writing = new();
    private long shownAt = surroundings.Time.GetTimestamp();
    private int width;

    /// <summary>True if progress is told without a terminal too, in lines of its own.</summary>
    public bool IsLogged { get; init; }

    public void Report(BackupProgress value) => Show(value.ToString);

    /// <summary>Shows it, unless something was shown a moment ago.</summary>
    /// <param name="describe">Called only if the text is shown.</param>
    public void Show(Func<string> describe)
    {
        var period = surroundings.ErrorIsTerminal ? Period : IsLogged ? LoadProgress.LogPeriod : TimeSpan.MaxValue;
        if (surroundings.Time.GetElapsedTime(Volatile.Read(ref shownAt)) < period)
        {
            return;
        }

        lock (writing)
        {
            Volatile.Write(ref shownAt, surroundings.Time.GetTimestamp());
            var line = describe();
            if (!surroundings.ErrorIsTerminal)
            {
                surroundings.Error.WriteLine(line);
                return;
            }

            surroundings.Error.Write($"\r{line.PadRight(width)}");
            width = line.Length;
        }
    }

    /// <summary>Writes a line that stays.</summary>
    public void Notice(string text)
    {
        End();
        surroundings.Error.WriteLine(text);
    }

    /// <summary>What is written next stands on a line of its own.</summary>
    public void End()
    {
        lock (writing)
        {
            if (width > 0)
            {
                surroundings.Error.WriteLine();
                width = 0;
            }
        }
    }
}
