using MultiDc.OrleansProviders;

namespace MultiDc.Migration;

/// <summary>What a migration has done, or what it would do after a dry run.</summary>
public sealed class MigrationReport
{
    private readonly bool isDryRun;

    internal MigrationReport(bool isDryRun) => this.isDryRun = isDryRun;

    /// <summary>Counts the states that have not failed.</summary>
    public GrainStateCopyResult States { get; internal init; } = new(0, 0, 0);

    /// <summary>How many reminders the former service has.</summary>
    public long Reminders { get; internal init; }

    /// <summary>States and reminders that the comparison has found equal on both sides.</summary>
    public long Equal { get; internal init; }

    /// <summary>Those that cannot be compared, because a grain has changed the copy.</summary>
    public long Changed { get; internal init; }

    /// <summary>Copied states that nobody has changed in MultiDc, but whose source yields a different value on every load.</summary>
    public long NotCompared { get; internal init; }

    /// <summary>What would be lost without the former providers, each with its cause.</summary>
    public IReadOnlyList<string> Failures { get; internal init; } = [];

    /// <summary>Providers that are still in use, and were not moved.</summary>
    public IReadOnlyList<string> NotMoved { get; internal init; } = [];

    /// <summary>True if it was no dry run, and nothing has failed.</summary>
    public bool IsComplete => !isDryRun && Failures.Count == 0;

    /// <summary>The counts, and a line for each failure.</summary>
    public override string ToString() => string.Join(
        Environment.NewLine,
        [
            $"{States.Copied} states {(isDryRun ? "would be " : "")}copied, {States.Skipped} copied before, {States.NotInSource} cleared, "
                + $"{Reminders} reminders, {(isDryRun ? "" : $"{Equal} equal, {Changed} changed since, ")}{Failures.Count} failed",
            .. NotCompared == 0 ? [] : (string[])[$"not compared: {NotCompared} states that yield a different value on every load"],
            .. NotMoved.Select(static provider => $"not moved: {provider}"),
            .. Failures,
        ]);
}
