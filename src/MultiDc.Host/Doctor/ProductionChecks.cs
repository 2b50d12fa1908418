using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing;

namespace MultiDc.Host.Doctor;

/// <summary>The items of the production checklist that a development system may lack. <c>doctor --production</c> asks for them.</summary>
internal static class ProductionChecks
{
    private const int DatacentersToSurvive = 3;

    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        var lacksBackups = facts.Silos.Count > 0 && facts.Backups is null && facts.Silos.All(static silo => silo.Usage.Backups is null);
        if (lacksBackups && (facts.IsProduction || facts.Applications.Any(static one => one.HasData)))
        {
            yield return new(
                facts.AdviceSeverity, Check.Backups,
                "No silo writes backups. Replication does not protect against a mistaken delete or a bug in an application",
                "Set MultiDc:Backup:To on all silos: docs/operate/buckets.md");
        }

        foreach (var finding in facts.IsProduction ? OfSystem(facts).Concat(OfKeyspaces(facts)) : [])
        {
            yield return finding;
        }
    }

    private static IEnumerable<Finding> OfSystem(SystemFacts facts)
    {
        SystemDescription[] systems = [.. facts.Datacenters.Select(static one => one.System).OfType<SystemDescription>()];
        if (facts.Datacenters.Count is > 0 and < DatacentersToSurvive)
        {
            yield return Warn(
                Check.Survival, "The system has fewer than three datacenters, so it cannot survive the loss of one",
                "Add datacenters, of which one may be a witness: docs/concepts/topologies.md");
        }

        if (systems.Any(static one => one.ClusterId == MultiDcTopologyOptions.DefaultClusterId))
        {
            yield return Warn(
                Check.Settings, "The system has the default name, so clients cannot tell it from a test system",
                "A running system cannot be renamed. Set MultiDc:ClusterId for a new one, and restore a backup there");
        }

        if (systems.Any(static one => !one.RefusesForeignRestores))
        {
            yield return Warn(
                Check.Backups, "A restore of another system's backup can overwrite this system's data",
                "Remove MultiDc:RefuseForeignRestores=false from all silos, or upgrade them");
        }

        if (facts.Silos.Any(static silo => silo.Usage.Backups?.KeyIds is ["none", ..]))
        {
            yield return Warn(
                Check.Backups, "Backups are not encrypted", "Set MultiDc:Backup:KeyFiles on all silos: docs/operate/buckets.md");
        }
    }

    // Without a goal, nothing keeps a later change of replicas from giving up the survival of a datacenter.
    private static IEnumerable<Finding> OfKeyspaces(SystemFacts facts) => (facts.Ring?.Keyspaces ?? [])
        .Where(one => one.Purpose is KeyspacePurpose.Application or KeyspacePurpose.Membership
            || facts.Applications.Any(application => application.Keyspace.Name == one.Name))
        .Where(static one => one.Survives != SurvivalGoal.Datacenter && one.Datacenters.Length >= DatacentersToSurvive)
        .Select(one => Warn(
            Check.Copies, $"Keyspace {one.Name} belongs to an application, but is not required to survive the loss of a datacenter",
            facts.Command($"keyspace alter {one.Name} --survives datacenter")));

    private static Finding Warn(string check, string text, string remedy) => new(Severity.Warning, check, text, remedy);
}
