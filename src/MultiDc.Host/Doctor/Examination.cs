namespace MultiDc.Host.Doctor;

/// <summary>Finds out what would hurt in the next incident. Pure: it follows from the facts.</summary>
internal static class Examination
{
    /// <summary>All findings, worst first.</summary>
    public static Diagnosis Of(SystemFacts facts)
    {
        Finding[] symptoms =
        [
            .. ConfigurationChecks.Of(facts),
            .. SurvivalChecks.Of(facts),
            .. LeaderChecks.Of(facts),
            .. LatencyChecks.Of(facts),
            .. BalanceChecks.Of(facts),
            .. SiloChecks.Of(facts),
            .. TokenChecks.Of(facts),
            .. ShardChecks.Of(facts),
            .. BackupChecks.Of(facts),
            .. ApplicationChecks.Of(facts),
            .. DroppedKeyspaceChecks.Of(facts),
            .. IndexChecks.Of(facts),
            .. ProductionChecks.Of(facts),
            .. DescribeFailedChecks(facts),
        ];
        return new(
            [.. CauseChecks.Of(facts, symptoms).Concat(symptoms).OrderBy(static finding => finding.Severity)],
            facts.Unchecked);
    }

    private static IEnumerable<Finding> DescribeFailedChecks(SystemFacts facts)
    {
        if (facts.Unchecked.Any(static one => one.HasFailed))
        {
            yield return new(
                Severity.Warning, Check.Incomplete, "Some checks failed to run, so the system may have problems that are not listed",
                "Fix the causes under 'not checked', and run doctor again");
        }
    }

    /// <summary>Names the first few, and says how many there are.</summary>
    internal static string Name<T>(IReadOnlyCollection<T> all)
    {
        const int most = 5;
        return all.Count <= most ? string.Join(", ", all) : $"{string.Join(", ", all.Take(most - 1))} and {all.Count - most + 1} others";
    }
}
