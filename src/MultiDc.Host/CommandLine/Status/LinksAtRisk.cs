using MultiDc.Grains;

namespace MultiDc.CommandLine.Status;

/// <summary>The links that silos could not open again, as their replicas report them.</summary>
internal static class LinksAtRisk
{
    public static IEnumerable<(string Silo, LinkProblem Problem)> Find(IReadOnlyList<ReplicaStatus> replicas) => replicas
        .Where(static one => one.Health?.LinkProblems is not null)
        .DistinctBy(NameOfSilo)
        .SelectMany(static one => one.Health!.LinkProblems!, static (one, problem) => (NameOfSilo(one), problem));

    private static string NameOfSilo(ReplicaStatus replica) =>
        Commands.SiloName.Of(SlowSilos.DatacenterOf(replica), replica.Silo).ToString();
}
