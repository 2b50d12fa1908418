using System.Diagnostics;
using System.Globalization;

namespace MultiDc.Trials.Drills.Deadlines;

/// <summary>What the callers, the handlers and the stored state say about one deadline. Timestamps are the machine's.</summary>
internal sealed class HeldSeat(string id)
{
    public string Id => id;

    /// <summary>In Unix milliseconds.</summary>
    public long DueAt { get; set; }

    public bool IsAcknowledged { get; set; }

    /// <summary>The timestamp at which a caller saw its cancellation acknowledged.</summary>
    public long? CancelledAt { get; set; }

    public List<HandlerRun> Runs { get; } = [];

    /// <summary>How often the handler has changed the state, or -1 if it was cancelled first. Null if the state does not know it.</summary>
    public int? Stored { get; set; }

    /// <summary>Null if its handler has never begun.</summary>
    public TimeSpan? Delay => Runs is [] ? null : TimeSpan.FromMilliseconds(Runs.Min(static run => run.Time) - DueAt);

    /// <summary>The timestamp at which it was due. Null if its handler has never begun.</summary>
    public long? DueTimestamp => Runs is [var run, ..] ? run.Timestamp - ((run.Time - DueAt) * Stopwatch.Frequency / 1000) : null;
}

/// <summary>The beginning of a handler, in Unix milliseconds and as a timestamp.</summary>
internal sealed record HandlerRun(long Time, long Timestamp);

/// <summary>Reads and judges the event files of <c>multidc drill deadlines</c>. It knows nothing of how deadlines are stored.</summary>
internal sealed class DeadlineHistory
{
    private readonly Dictionary<string, HeldSeat> seats = [];

    public DeadlineHistory(IEnumerable<string> files)
    {
        // A process that is killed may leave half a line.
        foreach (var line in files.SelectMany(static text => text.Split('\n')[..^1]))
        {
            Add(line.TrimEnd().Split(' '));
        }
    }

    public IReadOnlyCollection<HeldSeat> Seats => seats.Values;

    public int Acknowledged => Seats.Count(static one => one.IsAcknowledged);

    /// <summary>The deadlines for which the state still waits, or which it lacks although they were acknowledged.</summary>
    public IEnumerable<HeldSeat> Open => Seats.Where(static one => one.Stored == 0 || (one.IsAcknowledged && one.Stored is null));

    public IEnumerable<string> FindProblems()
    {
        string?[] problems =
        [
            Describe("were lost", Open),
            Describe("ran early", Seats.Where(static one => one.Delay < TimeSpan.Zero)),
            Describe("ran after their cancellation", Seats.Where(static one => one.Runs.Exists(run => run.Timestamp > one.CancelledAt))),
            Describe("changed the state more than once", Seats.Where(static one => one.Stored > 1)),
            Describe("ran without their change of the state", Seats.Where(static one => one.Runs.Count > 0 && one.Stored is null)),
        ];
        return problems.OfType<string>();

        static string? Describe(string what, IEnumerable<HeldSeat> found) =>
            found.ToList() is [var first, ..] all ? $"deadlines that {what}: {all.Count}, such as {first.Id}" : null;
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private void Add(string[] words)
    {
        if (words is not [var kind, var id, .. var numbers])
        {
            throw new DrillFailedException($"'{string.Join(' ', words)}' is not an event of a deadline");
        }

        seats.TryAdd(id, new(id));
        var seat = seats[id];
        switch (kind)
        {
            case "holding":
                seat.DueAt = Number(numbers[0]);
                break;
            case "held":
                seat.IsAcknowledged = true;
                break;
            case "paid":
                seat.CancelledAt = Number(numbers[0]);
                break;
            case "ran":
                seat.Runs.Add(new(Number(numbers[0]), Number(numbers[1])));
                break;
            case "stored":
                // Only one process reads the states, so its last line is the newest.
                seat.Stored = (int)Number(numbers[0]);
                break;
            default:
                throw new DrillFailedException($"'{kind}' is not an event of a deadline");
        }
    }
}
