namespace MultiDc.Server.Pump;

/// <summary>
/// Bounds the harm that a sick follower does. A limit is harsh if writers get less than a tenth of what they wrote without it. That is
/// nearly an outage, so it is allowed only for a recovery that ends soon, and only for a tenth of the time. Pure.
/// </summary>
/// <param name="mostSeconds">How long a harsh limit may last.</param>
internal sealed class CatchUpAllowance(double mostSeconds)
{
    private const double HarshShare = 0.1;
    private const double RestsPerSecond = 9;

    private readonly double longSeconds = 6 * mostSeconds;
    private double demand;
    private double spentSeconds;
    private double hopelessSeconds;

    /// <summary>True if the follower must not limit writers now. One bad sample is no reason to lose a refill.</summary>
    public bool IsRefused => hopelessSeconds >= CatchUpPace.PatienceSeconds;

    /// <summary>True until writers have rested from the last harsh limit.</summary>
    public bool IsInUse => spentSeconds > 0;

    /// <summary>Decides anew.</summary>
    /// <param name="sample">The follower.</param>
    /// <param name="writeRate">What writers have written lately, in bytes a second.</param>
    /// <param name="limit">The limit with which it would catch up. Null: it needs none.</param>
    /// <param name="neededSeconds">For how long it needs that limit.</param>
    /// <param name="hasSlipped">True if it fell behind while it was present. It would do so again as soon as writers are free.</param>
    public void Take(CatchUpSample sample, double writeRate, double? limit, double neededSeconds, bool hasSlipped)
    {
        // A limit hides what writers want. So a lull does not lower the demand, and a limit that would last for long counts as harsh.
        demand = limit is not null ? Math.Max(demand, writeRate) : writeRate;
        var isHarsh = limit < HarshShare * demand || (sample.SnapshotBytes is null && neededSeconds > longSeconds);
        var isSpending = isHarsh && sample.IsSlowed && !IsRefused;
        spentSeconds = Math.Max(0, spentSeconds + (isSpending ? sample.Seconds : -sample.Seconds / RestsPerSecond));
        hopelessSeconds = isHarsh && (hasSlipped || spentSeconds + neededSeconds > mostSeconds) ? hopelessSeconds + sample.Seconds : 0;
    }
}
