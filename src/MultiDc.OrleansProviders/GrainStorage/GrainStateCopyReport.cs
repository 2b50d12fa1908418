namespace MultiDc.OrleansProviders;

/// <summary>Names one state of a grain, or all that its class declares.</summary>
public sealed class GrainStateId(GrainId grain, string? stateName = null)
{
    /// <summary>The grain.</summary>
    public GrainId Grain => grain;

    /// <summary>The name under which the storage has the state. Null: all states of the grain.</summary>
    public string? StateName => stateName;

    /// <summary>The grain, and the name after a slash.</summary>
    public override string ToString() => stateName is null ? $"{grain}" : $"{grain}/{stateName}";
}

/// <summary>A state that was not copied.</summary>
public sealed class GrainStateCopyFailure
{
    internal GrainStateCopyFailure(GrainStateId state, Exception exception) => (State, Exception) = (state, exception);

    /// <summary>The state. Pass it to the next copy.</summary>
    public GrainStateId State { get; }

    /// <summary>The cause.</summary>
    public Exception Exception { get; }

    /// <summary>The state and the cause.</summary>
    public override string ToString() => $"{State}: {Exception.Message}";
}

/// <summary>What a copy has done, or what it would do after a dry run.</summary>
public sealed class GrainStateCopyReport
{
    private const string MissingHint = "Only states that were cleared or never written may be missing. Otherwise check Orleans' ServiceId.";

    private readonly string verb;

    internal GrainStateCopyReport(GrainStateCopyResult counts, GrainStateCopyFailure[] failures, bool isDryRun) =>
        (Counts, Failures, verb) = (counts, failures, isDryRun ? "would be copied" : "copied");

    /// <summary>Counts the states that have not failed.</summary>
    public GrainStateCopyResult Counts { get; }

    /// <summary>The states that would be lost without the former storage, and one for each source that has no listed state.</summary>
    public IReadOnlyList<GrainStateCopyFailure> Failures { get; }

    /// <summary>The counts, and a line for each failure.</summary>
    public override string ToString() =>
        $"{Counts.Copied} {verb}, {Counts.Skipped} skipped, {Counts.NotInSource} not in source, {Failures.Count} failed"
        + (Counts.NotInSource > 0 ? Environment.NewLine + MissingHint : "")
        + string.Concat(Failures.Select(static failure => $"{Environment.NewLine}{failure}"));
}
