using MultiDc.CommandLine.Output;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.Ring;

namespace MultiDc.Host.Doctor;

/// <summary>Mistakes in the setup of Orleans applications. Released setups have them, so they are warnings only for production.</summary>
internal static class ApplicationChecks
{
    private const string Rollout = "docs/develop/global-grains.md#turn-it-on-in-a-running-application";

    public static IEnumerable<Finding> Of(SystemFacts facts) => facts.Applications
        .SelectMany(application => OfMembership(facts, application)
            .Concat(OfClasses(application)).Concat(OfClusters(facts, application)))
        .Select(advice => new Finding(facts.AdviceSeverity, Check.Applications, advice.Text, advice.Remedy));

    private static IEnumerable<Advice> OfMembership(SystemFacts facts, ApplicationFacts application)
    {
        var keyspace = application.Keyspace;
        if (keyspace.Purpose == KeyspacePurpose.Membership && application.HasData)
        {
            yield return new(
                $"Application {application.Name} has state in keyspace {keyspace.Name}, which is declared for membership. A restore would "
                + "leave that state out",
                facts.Command($"keyspace alter {keyspace.Name} --purpose application"));
        }
    }

    private static IEnumerable<Advice> OfClasses(ApplicationFacts application)
    {
        SiloClasses[] silos = [.. ClassesOf(application)];
        var hasOnlyClusterGrains = silos.Any(static one => one.Cluster.Length > 0) && silos.All(static one => one.Global.Length == 0);

        // A single cluster may have its lease only for streams.
        if (hasOnlyClusterGrains && (application.View.Clusters.Count > 1 || silos.All(static one => one.Streams is null)))
        {
            yield return new(
                $"No grain class of application {application.Name} is global. Each cluster activates its own copy of a grain, and the "
                + "copies can disagree",
                $"Call UseMultiDcGlobalGrains, and leave AllApplicationGrains on: {Rollout}");
        }
    }

    private static IEnumerable<Advice> OfClusters(SystemFacts facts, ApplicationFacts application)
    {
        var view = application.View;
        var target = $"{application.Name} --keyspace {application.Keyspace.Name}";
        if (view.Silos.Count > 0 && view.Settings.Off.Length > 0)
        {
            yield return new(
                $"The global grains of application {application.Name} are {view.Settings.DescribeMode()}, so some grains can have an "
                + "activation in each cluster",
                view.Settings.OffByOperator is []
                    ? "Deploy the same classes to all silos, which then turn them on: docs/develop/global-grains.md#deploy-a-new-version"
                    : $"Finish the rollout with 'multidc grains on': {Rollout}");
        }

        foreach (var cluster in view.Summarize().Where(static one => one.Silos > 0 && one.State != "open"))
        {
            yield return new(
                $"Cluster {Shown.Quoted(cluster.Cluster)} of application {application.Name} is {cluster.State}, so it cannot take over "
                + "grains when another cluster fails",
                cluster.State == "unreachable"
                    ? "Open its relay port to the other clusters: docs/develop/global-grains.md#open-the-relay-port"
                    : facts.Command($"grains open {target} {Shown.Argument(cluster.Cluster)}"));
        }
    }

    private static IEnumerable<SiloClasses> ClassesOf(ApplicationFacts application) =>
        application.View.Silos.Values.Select(application.View.ClassesOf).OfType<SiloClasses>();

    private sealed record Advice(string Text, string Remedy);
}
