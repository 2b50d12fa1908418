using MultiDc.Grains;

namespace MultiDc.CommandLine.Status;

/// <summary>Finds the degraded, recovering and hung silos in the answers of replicas.</summary>
internal static class SlowSilos
{
    public const string Probation = "It gets no leaders until it has been quick for 30 seconds, or up to 2 minutes after a relapse";

    /// <summary>One verdict for each silo that is degraded or recovering, including those that only other silos can reach.</summary>
    public static Degradation[] Find(IEnumerable<ReplicaStatus> replicas) =>
        Degradation.Merge(replicas.Select(static one => (DatacenterOf(one), one.Silo, one.Health?.Verdicts)));

    /// <summary>The verdicts on the silos that accept no leaders.</summary>
    public static Degradation[] FindRefusing(IEnumerable<ReplicaStatus> replicas) =>
    [
        .. replicas.Where(static one => one.Health is { RefusesLeaders: true }).Select(VerdictOn).OfType<Degradation>()
            .DistinctBy(static verdict => (verdict.Datacenter, verdict.Silo)),
    ];

    /// <summary>Says why silos of a datacenter get no leaders, with a line for each.</summary>
    public static IEnumerable<string> DescribeRefusing(IEnumerable<ReplicaStatus> replicas, DatacenterId datacenter) =>
        FindRefusing(replicas).Where(one => one.Datacenter == datacenter).Select(static one => $"{one.Describe()}. {Probation}");

    /// <summary>A line for each silo whose store hangs.</summary>
    public static IEnumerable<string> DescribeHung(IEnumerable<ReplicaStatus> replicas) => replicas
        .Where(static one => one.Health is { IsStoreHung: true })
        .Select(static one => $"{Commands.SiloName.Of(DatacenterOf(one), one.Silo)}: {SiloHealth.HungStore}").Distinct();

    /// <summary>Verdicts are relative, so there is none while most datacenters have slow disks. Null if they do not.</summary>
    public static string? DescribeSlowDisks(IEnumerable<ReplicaStatus> replicas)
    {
        var flushes = replicas.GroupBy(DatacenterOf).Select(static silos => (Name: silos.Key, Flush: silos.Max(SlowFlushOf))).ToList();
        var slow = flushes.Where(static one => one.Flush is not null).OrderBy(static one => one.Name)
            .Select(static one => FormattableString.Invariant($"{one.Flush!.Value.TotalMilliseconds:N0} ms in {one.Name}")).ToList();
        return 2 * slow.Count > flushes.Count ? $"most disks are slow, so all writes are: flushes take {string.Join(", ", slow)}" : null;
    }

    /// <summary>True if the replica's silo is slow now.</summary>
    public static bool IsDegraded(ReplicaStatus replica) => VerdictOn(replica) is { IsRecovering: false };

    private static Degradation? VerdictOn(ReplicaStatus replica) =>
        replica.Health?.Verdicts.FirstOrDefault(verdict => verdict.IsAbout(DatacenterOf(replica), replica.Silo));

    private static TimeSpan? SlowFlushOf(ReplicaStatus replica) => replica.Health?.SlowFlush;

    public static DatacenterId DatacenterOf(ReplicaStatus replica) =>
        ReplicaAddress.TryParse(replica.Replica, out var address) ? address.Datacenter : default;
}
