using MultiDc.Linearizability;

namespace MultiDc.Trials.Histories;

/// <summary>The verdict on a history that ends with a read of every key.</summary>
/// <param name="Verdict">Whether the history is linearizable.</param>
/// <param name="Durability">Whether an acknowledged write was lost.</param>
/// <param name="Final">The results of the final reads.</param>
internal sealed record Judgement(Verdict Verdict, DurabilityReport Durability, IReadOnlyDictionary<string, string?> Final)
{
    private const int MostLostExplained = 3;

    /// <summary>True if there was no violation.</summary>
    public bool IsKept => Verdict is Linearizable && Durability.IsDurable;

    /// <summary>Describes the violations.</summary>
    public IEnumerable<string> Explanations =>
    [
        .. Verdict is Linearizable ? [] : new[] { Verdict.Explain() },
        .. Durability.Lost.Take(MostLostExplained).Select(static lost => lost.Explain()),
    ];

    /// <summary>Describes the verdict, for the report of a drill.</summary>
    public IEnumerable<string> Describe() =>
    [
        Durability.IsDurable
            ? "RPO          0: every acknowledged write is there or was overwritten by a later one"
            : $"RPO          NOT 0: {Durability.Lost.Count} keys lost acknowledged writes",
        "linearizable " + Verdict switch
        {
            Linearizable => "yes, the whole history",
            Undecided => "undecided",
            _ => "NO",
        },
        .. Explanations,
    ];

    /// <param name="history">All operations of all clients.</param>
    /// <param name="readFrom">The start of the final reads, in nanoseconds.</param>
    public static Judgement Of(IReadOnlyCollection<Operation> history, long readFrom)
    {
        var final = history.Where(o => o.Kind == OperationKind.Get && o.Start >= readFrom && o.Result == OperationResult.Ok)
            .GroupBy(static o => o.Key)
            .ToDictionary(static g => g.Key, static g => g.Last().Output);
        return new(LinearizabilityChecker.Check(history), DurabilityCheck.LostWrites(history, final), final);
    }

    /// <summary>The number of operations, by result.</summary>
    public static string Count(IReadOnlyCollection<Operation> history)
    {
        var results = history.CountBy(static o => o.Result).ToDictionary();
        return $"{results.GetValueOrDefault(OperationResult.Ok):n0} ok, {results.GetValueOrDefault(OperationResult.Fail):n0} failed, "
            + $"{results.GetValueOrDefault(OperationResult.Unknown):n0} unknown";
    }

    /// <summary>The final verdict, which may depend on more than the history.</summary>
    public string InAWord(bool isKept) => isKept ? "no violation" : Verdict is Undecided ? "undecided" : "VIOLATION";
}
