namespace MultiDc.Host.Doctor;

/// <summary>Conditions that make a running datacenter look as if it were down. They are listed before their symptoms.</summary>
internal static class CauseChecks
{
    public static IEnumerable<Finding> Of(SystemFacts facts, IReadOnlyList<Finding> symptoms) =>
        OfKeys(facts).Concat(LinkChecks.Of(facts)).Concat(OfStarvation(facts, symptoms)).Concat(HealthChecks.Of(facts));

    private static IEnumerable<Finding> OfKeys(SystemFacts facts)
    {
        // The datacenter that disagrees with the most others is the likely culprit.
        if (facts.Datacenters.MaxBy(static one => one.System?.WithOtherKey?.Length ?? 0) is { System.WithOtherKey: [_, ..] others } odd)
        {
            yield return new(
                Severity.Critical, Check.Access,
                $"{odd.Name} has a different MultiDc:SiloKey than {string.Join(" and ", others)}, so they refuse each other's messages "
                + "and logins",
                "Give all silos the same key, and restart those that had another. Look for a line break at the end of the key");
        }
    }

    // A few starved seconds without consequences, as during a start, are only a note.
    private static IEnumerable<Finding> OfStarvation(SystemFacts facts, IReadOnlyList<Finding> symptoms)
    {
        var hurts = symptoms.Any(static one => one.Check is Check.Survival or Check.Replicas or Check.Gateways or Check.Incomplete);
        return facts.Datacenters.Where(static one => one.Starvation is not null).Select(one => new Finding(
            hurts ? Severity.Critical : Severity.Note, Check.Cpu,
            $"A silo of {one.Name} is starved of CPU: {one.Starvation}. Its timeouts can make healthy datacenters look down",
            "Raise the silo's CPU request or limit, or reduce the load on its machine: docs/operate/memory.md#cpu"));
    }
}
