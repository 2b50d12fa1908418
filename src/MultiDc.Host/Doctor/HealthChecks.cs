using MultiDc.CommandLine.Status;

namespace MultiDc.Host.Doctor;

/// <summary>Finds silos that run, but slowly.</summary>
internal static class HealthChecks
{
    public const string Guide = "docs/operate/troubleshooting.md#a-silo-is-degraded";

    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        foreach (var hung in SlowSilos.DescribeHung(facts.Replicas))
        {
            yield return new(
                Severity.Critical, Check.Health, $"{hung}, so its replicas cannot store writes",
                $"Check its disk or database, and restart no other silo until it responds: {Guide}");
        }

        if (SlowSilos.DescribeSlowDisks(facts.Replicas) is { } disks)
        {
            yield return new(
                Severity.Note, Check.Health, disks,
                $"Moving leaders cannot help. Check the write load, and the disks' I/O limits: {Guide}");
        }

        var refusing = SlowSilos.FindRefusing(facts.Replicas);
        foreach (var verdict in SlowSilos.Find(facts.Replicas))
        {
            var refusesLeaders = refusing.Any(one => one.IsAbout(verdict.Datacenter, verdict.Silo));
            var text = refusesLeaders ? $"{verdict.Describe()}. {SlowSilos.Probation}" : verdict.Describe();
            yield return new(SeverityOf(verdict), Check.Health, text, $"{AdviseOn(verdict)}: {Guide}");
        }
    }

    // For a few seconds after a network partition or a pause, a silo is degraded although nothing is left to fix.
    private static Severity SeverityOf(Degradation verdict) =>
        !verdict.IsRecovering && (verdict.Cause == SlowPart.Disk || verdict.IsLasting) ? Severity.Warning : Severity.Note;

    private static string AdviseOn(Degradation verdict) => verdict switch
    {
        { IsRecovering: true } => "No action is needed, unless this happens repeatedly",
        { Cause: SlowPart.Disk } => "Check its disk or database for errors, I/O limits and other programs that use it",
        { Cause: SlowPart.Process } => "Check its CPU limit, the load on its machine, swapping and garbage collection",
        _ => "Check its network for packet loss, saturated links and changed routes",
    };
}
