namespace MultiDc.Ring;

/// <summary>
/// Silos of release 0.2.0 and earlier have neither registers nor transactions. Silos and clients both refuse these while one runs.
/// </summary>
internal static class EarlierSilos
{
    /// <summary>The ring lists the silos of a replaced datacenter until it is removed, although nobody can upgrade them.</summary>
    public static string Describe(RingMember silo, RingSnapshot ring) => ring.FindReplaced(silo.Datacenter) is null
        ? $"silo {silo.Silo} of datacenter {silo.Datacenter}"
        : $"silo {silo.Silo} of the replaced datacenter {silo.Datacenter} (remove it with 'multidc datacenter remove {silo.Datacenter}')";

    public static Rejected RefuseSplit(string keyspace, string silo) => new(
        RejectionReason.PreconditionFailed,
        $"keyspace '{keyspace}' cannot be split: {silo} runs an earlier release. Upgrade all silos first");

    public static Rejected RefuseCreation(KeyspaceDescriptor keyspace, string silo) =>
        Refuse($"keyspace '{keyspace.Name}' is not created", silo, keyspace.HasRegisters ? "registers" : "transactions");

    public static Rejected RefuseTransactions(string keyspace, string silo) =>
        Refuse($"keyspace '{keyspace}' is not changed", silo, "transactions");

    public static Rejected RefuseLeaderPolicy(string keyspace, string silo) =>
        Refuse($"keyspace '{keyspace}' cannot get that policy", silo, "policies for leaders");

    public static Rejected RefuseFollowerCommits(string keyspace, string silo) =>
        Refuse($"keyspace '{keyspace}' cannot get that option", silo, "follower commits");

    public static Rejected RefusePurpose(string keyspace, string silo) =>
        Refuse($"keyspace '{keyspace}' cannot get a purpose", silo, "purposes");

    private static Rejected Refuse(string what, string silo, string lack) =>
        new(RejectionReason.PreconditionFailed, $"{what}: {silo} runs an earlier release, which has no {lack}. Upgrade all silos first");
}
