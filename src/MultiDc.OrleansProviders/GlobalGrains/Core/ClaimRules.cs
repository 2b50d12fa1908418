using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>Whether Orleans may activate a global grain in this silo.</summary>
internal abstract record Admission
{
    /// <summary>Yes, if the activation gets the claim.</summary>
    public sealed record WithClaim : Admission;

    /// <summary>Yes, because its type is off.</summary>
    public sealed record WithoutClaim : Admission;

    /// <param name="Reason">Why not.</param>
    /// <param name="IsWorthWaiting">True if the silo will probably admit it soon.</param>
    public sealed record Refused(string Reason, bool IsWorthWaiting = false) : Admission;
}

/// <summary>What an activation does about a claim that it finds in the place of its own.</summary>
internal enum ClaimVerdict
{
    Replace,

    /// <summary>Replace it only if a linearizable read shows that its lease is gone.</summary>
    CheckLease,

    LeaveToSuccessor,
}

/// <summary>Decides when an activation takes, replaces and gives up a claim. Pure.</summary>
internal static class ClaimRules
{
    public static Admission Admit(SiloState state, GrainId grain, bool isInvited)
    {
        if (state.Self is null)
        {
            return new Admission.Refused(state.DescribeLackOfLease(), IsWorthWaiting: !state.IsStopping);
        }

        if (state.IsClosed(grain.Type))
        {
            return new Admission.Refused(CallRules.Switching, IsWorthWaiting: !state.IsStopping);
        }

        if (state.IsClosedByHold(grain))
        {
            return new Admission.Refused(CallRules.Restoring, IsWorthWaiting: !state.IsStopping);
        }

        if (state.View.Settings.IsOff(grain.Type))
        {
            return new Admission.WithoutClaim();
        }

        if (state.IsStopping || state.IsDrained)
        {
            return new Admission.Refused(state.IsStopping ? "the silo stops" : $"cluster '{state.Cluster}' is drained");
        }

        if (state.MustGiveUp(grain.Type))
        {
            return new Admission.Refused(CallRules.Withdrawn);
        }

        var home = ClusterPlacement.Choose(state, grain);
        return home == state.Cluster || isInvited ? new Admission.WithClaim() : new Admission.Refused($"its home is cluster '{home}'");
    }

    /// <param name="state">This silo.</param>
    /// <param name="grain">The grain.</param>
    /// <param name="found">Its stored claim.</param>
    /// <param name="activation">Its current activation in this silo, if any.</param>
    public static ClaimVerdict Judge(SiloState state, GrainId grain, Claim found, Guid? activation)
    {
        if (found.Successor is { } successor)
        {
            var isForOther = successor != state.Cluster && ClusterPlacement.CanTake(state, successor, grain);
            return isForOther ? ClaimVerdict.LeaveToSuccessor : ClaimVerdict.Replace;
        }

        return IsOrphan(state, found, activation) ? ClaimVerdict.Replace : ClaimVerdict.CheckLease;
    }

    /// <summary>True for a claim of this silo whose activation is gone, as after a lost release.</summary>
    public static bool IsOrphan(SiloState state, Claim claim, Guid? activation) =>
        claim.Silo == state.Self?.Id && claim.Activation != activation;

    /// <summary>True if an admitted activation no longer belongs in this silo.</summary>
    public static bool MustLeave(SiloState state, GrainId grain, bool wasOff)
    {
        // Deleted or restored settings turn a type on without a switch.
        if (wasOff)
        {
            return !state.View.Settings.IsOff(grain.Type);
        }

        if (state.MustGiveUp(grain.Type))
        {
            return true;
        }

        // A silo that has not reported yet may turn out to lack the class.
        return (state.IsDrained || state.View.HasAllReports) && !ClusterPlacement.BelongsHere(state, grain);
    }
}
