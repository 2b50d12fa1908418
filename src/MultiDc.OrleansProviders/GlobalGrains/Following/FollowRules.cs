using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>Decides whether a grain may move to the cluster of its callers. Pure, and safety never depends on it.</summary>
internal static class FollowRules
{
    /// <summary>How long a grain stays after such a move, because each one holds its calls and reads its state again.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromMinutes(5);

    /// <param name="state">The owner's silo.</param>
    /// <param name="grain">The grain.</param>
    /// <param name="cluster">The cluster of its callers.</param>
    /// <param name="sinceMove">The time since it followed its callers here, or could not leave. Null if neither happened.</param>
    public static bool MayMove(SiloState state, GrainId grain, string cluster, TimeSpan? sinceMove)
    {
        if (sinceMove < Rest || state.Self is not { } self || state.IsStopping || state.View.Settings.Next is not null)
        {
            return false;
        }

        if (ClusterPlacement.HomeOf(state, grain) is not null || !ClusterPlacement.CanTake(state, cluster, grain))
        {
            return false;
        }

        // A silo that can call, but cannot be called, may be about to withdraw.
        var targets = ClusterPlacement.FindSilos(state.View, cluster, grain, need: null).ToArray();
        if (targets.Any(silo => state.Links?.Silent.Contains(silo.Id) == true))
        {
            return false;
        }

        // A single caller with a newer version would fetch the grain back.
        return state.View.ClassesOf(self) is { } own && targets.All(silo => IsAsNew(state.View.ClassesOf(silo), own));
    }

    private static bool IsAsNew(SiloClasses? other, SiloClasses own) =>
        other is not null && own.Versions.All(version => other.Versions.GetValueOrDefault(version.Key) >= version.Value);
}
