using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;

/// <summary>One way to store a state, and how the state would read back from it.</summary>
/// <param name="Content">Null if the state could not be written or read in this way.</param>
/// <param name="Differences">Empty if there is no content, or if the content is too large to be stored.</param>
/// <param name="Failure">Why a value could not be written or read, with the remedy.</param>
internal sealed record Attempt(byte[]? Content, List<Difference> Differences, string? Failure = null)
{
    /// <summary>The stored fields that may be caches or secrets.</summary>
    public StateMember[] PrivateFields { get; init; } = [];

    public bool IsTooLarge => Content?.Length > LargeState.MaxBytes;

    public bool IsUsable => Content is not null && !IsTooLarge;

    public static Attempt Failed(string reason) => new(null, [], reason);

    public bool HasNothing(Severity severity) => IsUsable && Differences.TrueForAll(one => one.Severity < severity);

    /// <summary>Why the state cannot be stored like this, with the remedy.</summary>
    public string DescribeProblem()
    {
        if (Failure is not null)
        {
            return Failure;
        }

        // Items that are missing or out of order follow from a lost comparer.
        var worst = Differences.MaxBy(static one => one.Severity)!;
        return (Differences.Find(one => one.Cause == Cause.Comparer && worst.Path.IsWithin(one.Path)) ?? worst).Describe();
    }

    public bool IsBetterThan(Attempt other)
    {
        if (!IsUsable || !other.IsUsable)
        {
            return IsUsable || (IsTooLarge && other.Content is null);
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
