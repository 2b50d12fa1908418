using MultiDc.Ring;

namespace MultiDc.Server.Replicas.Replacements;

/// <summary>Decides how a witness may change its home during the upgrade from release 0.6.0. Pure.</summary>
internal static class WitnessMoves
{
    private const int ProtocolWithLearners = 7;

    /// <summary>True if the silo cannot read a configuration in which a witness is a learner.</summary>
    public static bool IsTooOld(RingMember silo) => silo.Protocol < ProtocolWithLearners;

    /// <summary>
    /// Why no witness may begin a move now. Null if one may. It would get its vote before it knows the group, so one lost voter could leave
    /// the shard without a leader.
    /// </summary>
    public static string? FindObstacle(IEnumerable<RingMember> silos) => silos.FirstOrDefault(IsTooOld) is { } old
        ? $"the replicas of a witness cannot move safely until all silos are upgraded, and silo {old.Silo} in {old.Datacenter} is not"
        : null;
}
