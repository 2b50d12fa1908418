using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;

/// <summary>One way to store a state, and how the state would read back from it.</summary>
/// <param name="Content">Null if the state could not be written or read in this way.</param>
/// <param name="Differences">Empty if there is no content.</param>
/// <param name="Failure">Why a value could not be written or read, with the remedy.</param>
internal sealed record Attempt(byte[]? Content, List<Difference> Differences, string? Failure = null)
{
    /// <summary>The stored fields that may be caches or secrets.</summary>
    public StateMember[] PrivateFields { get; init; } = [];

    public bool IsUsable => Content is not null;

    public static Attempt Failed(string reason) => new(null, [], reason);

    public bool HasNothing(Severity severity) => IsUsable && Differences.TrueForAll(one => one.Severity < severity);

    /// <summary>True if it may be stored. The application's own converter may change a value, whatever the limit is.</summary>
    public bool IsAcceptable(Severity refused) => IsUsable && Differences.TrueForAll(one => one.Severity < refused || one.Path.IsConverted);

    /// <summary>Why the state cannot be stored like this, with the remedy.</summary>
    public string DescribeProblem()
    {
        if (Failure is not null)
        {
            return Failure;
        }

        // Items that are missing or out of order follow from a lost comparer.
        var worst = Differences.Where(static one => !one.Path.IsConverted).MaxBy(static one => one.Severity)!;
        return (Differences.Find(one => one.Cause == Cause.Comparer && worst.Path.IsWithin(one.Path)) ?? worst).Describe();
    }

    public bool IsBetterThan(Attempt other)
    {
        if (!IsUsable || !other.IsUsable)
        {
            return IsUsable;
        }

        for (var severity = Severity.Loss; severity >= Severity.Expected; severity--)
        {
            if (Count(severity) != other.Count(severity))
            {
                return Count(severity) < other.Count(severity);
            }
        }

        return false;
    }

    private int Count(Severity severity) => Differences.Count(one => one.Severity == severity);
}
