using System.Globalization;
using MultiDc.Linearizability;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>
/// Checks an endless history in bounded memory. The clients move on to a new generation of keys every ten seconds. A generation is checked
/// and forgotten when nobody uses it any more. No key's history is ever cut, so an unknown write may take effect however late.
/// </summary>
internal sealed class RollingHistory
{
    public const int KeysOfGeneration = 64;

    private readonly List<Operation> open = [];

    /// <summary>The number of checked operations, by result.</summary>
    public Dictionary<OperationResult, long> Checked { get; } = [];

    /// <summary>The most operations that were in memory.</summary>
    public int MostHeld { get; private set; }

    public int UndecidedKeys { get; private set; }

    public static long GenerationAt(long nanoseconds) => nanoseconds / 10_000_000_000;

    public static string KeyOf(long generation, int number) => $"history/{generation}/{number}";

    /// <summary>Adds operations, and checks the complete generations. Returns a violation with the history of its keys, or null.</summary>
    /// <param name="operations">The new operations.</param>
    /// <param name="completeBelow">No further operation will come for the generations before this one.</param>
    public (Violation Violation, Operation[] Evidence)? Add(IEnumerable<Operation> operations, long completeBelow)
    {
        open.AddRange(operations);
        MostHeld = Math.Max(MostHeld, open.Count);
        var complete = open.FindAll(IsComplete);
        open.RemoveAll(IsComplete);
        complete.ForEach(operation => Checked[operation.Result] = Checked.GetValueOrDefault(operation.Result) + 1);
        var verdict = LinearizabilityChecker.Check(complete);
        UndecidedKeys += (verdict as Undecided)?.Keys.Count ?? 0;
        return verdict is Violation violation
            ? (violation, complete.Where(operation => violation.Keys.Any(key => key.Key == operation.Key)).ToArray())
            : null;

        bool IsComplete(Operation operation) => long.Parse(operation.Key.Split('/')[1], CultureInfo.InvariantCulture) < completeBelow;
    }
}
