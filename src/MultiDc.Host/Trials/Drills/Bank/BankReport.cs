using MultiDc.Linearizability;

namespace MultiDc.Trials.Drills.Bank;

/// <summary>The result of the bank drill.</summary>
internal sealed class BankReport(BankOptions options, IReadOnlyList<BankNote> notes) : DrillReport
{
    private const int LeastOfEachWork = 10;
    private const int LeastBackups = 2;

    public required IReadOnlyList<string> Faults { get; init; }

    /// <summary>How often a process of clients was killed.</summary>
    public required int Kills { get; init; }

    /// <summary>The sum in each backup. Null if it was not made, or not restored.</summary>
    public required IReadOnlyList<long?> Backups { get; init; }

    /// <summary>Why the first of the failed backups was not made.</summary>
    public string? BackupFailure { get; init; }

    /// <summary>How many backups were made, but could not be restored and read.</summary>
    public int Unrestored { get; init; }

    /// <summary>The sum at the end. Null if it could not be read.</summary>
    public required long? LastSum { get; init; }

    /// <summary>The keys that could not be written and read at the end.</summary>
    public required IReadOnlyList<string> Held { get; init; }

    public IReadOnlyList<string> Restarted { get; init; } = [];

    /// <summary>What the checker judges.</summary>
    public List<BankNote> History { get; } =
        [.. notes.Where(static note => note.Work is BankWork.Lists or BankWork.Plain).OrderBy(static note => note.Start)];

    protected override string? Weakness =>
        !HasEnoughWork(notes)
            ? $"fewer than {LeastOfEachWork} transfers, transactions on lists, plain operations or audits got through"
            : Backups.Count(static sum => sum is not null) < LeastBackups ? $"fewer than {LeastBackups} backups were made and restored"
            : Unrestored > 0 ? $"{Unrestored} backups were made, but not restored"
            : Backups.Count > 2 && Backups.Skip(1).SkipLast(1).All(static sum => sum is null)
                ? $"no backup was made in a fault: {BackupFailure}"
            : LastSum is null ? "the accounts could not be read at the end"
            : null;

    protected override int MostProblemsShown => 20;

    private IReadOnlyList<Anomaly> Anomalies => field ??= TransactionChecker.Check([.. History.Select(static n => n.ToTransaction())]);

    private int[] Commits => field ??= [.. Enumerable.Range(1, options.Tellers).Select(teller =>
        notes.Count(note => note is { Work: BankWork.Transfer, Result: OperationResult.Ok } && note.Client == teller))];

    private int LeftOpen => notes.Count(static note => note.End is null);

    /// <summary>True if enough of each kind of work has succeeded for a verdict.</summary>
    public static bool HasEnoughWork(IReadOnlyList<BankNote> notes) => Enum.GetValues<BankWork>()
        .All(work => notes.Count(note => note.Work == work && note.Result == OperationResult.Ok) >= LeastOfEachWork);

    public override IReadOnlyList<string> Problems() =>
    [
        .. Held.Count == 0 ? [] : new[] { $"{Held.Count} keys stay held, such as {string.Join(", ", Held.Take(5))}" },
        .. Wrong("at the end", LastSum),
        .. Backups.SelectMany((sum, at) => Wrong($"in backup {at + 1}", sum)),
        .. Commits.Index().Where(teller => options.IsHot && teller.Item == 0).Select(static t => $"client {t.Index + 1} made no transfer"),
        .. notes.Where(static note => note.Failure is not null).Select(static note => $"client {note.Client} has failed: {note.Failure}"),
        .. Anomalies.Select(static anomaly => anomaly.ToString()),
        .. notes.Where(static note => note.Sum is not null)
            .SelectMany(note => Wrong($"in the audit at {note.Start / 1e9:0.000} s", note.Sum)),
    ];

    protected override IEnumerable<string> Describe() =>
    [
        .. Faults.Select(static fault => $"fault        {fault}"),
        $"clients      {Kills} processes were killed, with {LeftOpen} operations in progress",
        $"transfers    {Count(BankWork.Transfer)}",
        $"by client    {string.Join(' ', Commits)}",
        $"lists        {Count(BankWork.Lists)} attempts of transactions; {Anomalies.Count} anomalies",
        $"plain        {Count(BankWork.Plain)}",
        $"audits       {Count(BankWork.Audit)}",
        $"sums         {options.Sum} at the start, {LastSum?.ToString() ?? "none"} at the end; "
            + $"in backups: {string.Join(", ", Backups.Select(static sum => sum?.ToString() ?? "failed"))}",
        $"held keys    {Held.Count}",
        .. DescribeRestarted(Restarted),
    ];

    protected override object ToJson() => new
    {
        Drill = "bank",
        Kept = IsKept,
        Problems = Problems(),
        Weakness,
        Faults,
        KilledProcesses = Kills,
        LeftOpen,
        Transfers = Count(BankWork.Transfer),
        CommitsOfEachClient = Commits,
        Lists = Count(BankWork.Lists),
        Plain = Count(BankWork.Plain),
        Audits = Count(BankWork.Audit),
        Anomalies = Anomalies.Count,
        options.Sum,
        LastSum,
        BackupSums = Backups.OfType<long>(),
        FailedBackups = Backups.Count(static sum => sum is null),
        Held,
        Restarted,
    };

    private string[] Wrong(string where, long? sum) =>
        sum is null || sum == options.Sum ? [] : [$"the sum is {sum} {where}, and not {options.Sum}"];

    private Outcomes Count(BankWork work)
    {
        var results = notes.Where(note => note.Work == work).ToLookup(static note => note.Result);
        return new(results[OperationResult.Ok].Count(), results[OperationResult.Fail].Count(), results[OperationResult.Unknown].Count());
    }

    private sealed record Outcomes(int Ok, int Fail, int Unknown)
    {
        public override string ToString() => $"{Ok:n0} ok, {Fail:n0} failed, {Unknown:n0} unknown";
    }
}
