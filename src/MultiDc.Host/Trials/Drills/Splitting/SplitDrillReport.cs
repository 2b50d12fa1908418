using MultiDc.Linearizability;
using MultiDc.Trials.Drills.Bank;

namespace MultiDc.Trials.Drills.Splitting;

/// <summary>What the process that orders the split has seen. Moments are nanoseconds since the start of the drill.</summary>
internal sealed record SplitSeen(
    long BegunAt, long EndedAt, double PutsBefore, double PutsDuring, TimeSpan SlowestPut, TimeSpan SlowestAtSwitch, int FailedPuts,
    int LostLocks, int RightKeys, long Changes, string? WatchProblem);

/// <summary>The result of the split drill. Only a killed datacenter excuses a failed request or a lost lock.</summary>
internal sealed class SplitDrillReport(
    SplitOptions options, SplitSeen seen, IReadOnlyList<BankNote> notes, long? sum, string[] held, long? killedAt) : DrillReport
{
    private readonly BankReport bank =
        new(new(0, default, IsHot: false, 0), notes) { Faults = [], Kills = 0, Backups = [], LastSum = sum, Held = held };

    protected override string? Weakness => !BankReport.HasEnoughWork(notes) ? "too few transactions got through"
        : sum is null ? "the accounts could not be read at the end"
        : killedAt > seen.EndedAt ? "the split had ended before the kill. Give more --keys" : null;

    protected override int MostProblemsShown => 20;

    private TimeSpan Length => TimeSpan.FromTicks((seen.EndedAt - seen.BegunAt) / TimeSpan.NanosecondsPerTick);

    // An attempt on lists fails if it has a conflict, and is repeated. Rivals for the few accounts may give up, also without a split.
    private IEnumerable<string> FailedWork => notes.Where(static note => note.Reason != RejectionReason.Overloaded)
        .Where(static note => note.Result == OperationResult.Unknown || note is { Result: OperationResult.Fail, Work: not BankWork.Lists })
        .Select(static note =>
            $"{note.Work} from {note.Start / 1e9:0.0} s to {note.End / 1e9:0.0} s ({note.Reason?.ToString() ?? $"{note.Result}"})");

    private int GivenUp => notes.Count(static note => note.Reason == RejectionReason.Overloaded);

    private int Failed => seen.FailedPuts + FailedWork.Count();

    public override IReadOnlyList<string> Problems() =>
    [
        .. new[]
        {
            seen.RightKeys == options.Keys ? null : $"{seen.RightKeys} keys have their value, and not {options.Keys}",
            seen.WatchProblem,
            options.Kills || Failed == 0 ? null
                : $"{Failed} requests have failed: {string.Join(", ", FailedWork.Take(10).Prepend($"{seen.FailedPuts} puts"))}",
            options.Kills || seen.LostLocks == 0 ? null : $"{seen.LostLocks} locks were lost",
        }.OfType<string>(),
        .. bank.Problems(),
    ];

    protected override IEnumerable<string> Describe() =>
    [
        $"split        {seen.RightKeys:n0} keys in {Seconds(Length)}{(options.Kills ? ", while a datacenter was killed" : "")}",
        $"puts         {seen.PutsBefore:n0} a second before, and {seen.PutsDuring:n0} during the split",
        $"slowest put  {Seconds(seen.SlowestAtSwitch)} at the switch, and {Seconds(seen.SlowestPut)} in all",
        $"failed       {Failed} requests, {seen.LostLocks} locks",
        $"watch        {seen.Changes:n0} changes",
        $"bank         {notes.Count:n0} operations, of which {GivenUp} gave up under contention; the sum is {sum}",
    ];

    protected override object ToJson() => new
    {
        Drill = "split",
        Kept = IsKept,
        Problems = Problems(),
        Weakness,
        Killed = options.Kills,
        Keys = seen.RightKeys,
        Seconds = Rounded(Length),
        PutsPerSecondBefore = Math.Round(seen.PutsBefore),
        PutsPerSecondDuring = Math.Round(seen.PutsDuring),
        PauseSeconds = Rounded(seen.SlowestAtSwitch),
        SlowestPutSeconds = Rounded(seen.SlowestPut),
        FailedRequests = Failed,
        seen.LostLocks,
        seen.Changes,
        BankOperations = notes.Count,
        GivenUp,
        Sum = sum,
    };
}
