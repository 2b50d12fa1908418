namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>
/// Decides when a silo declares another silo of its cluster dead, without waiting for Orleans' own probes. That ends the other process, so
/// it takes two independent findings: the silo's lease has ended, and it does not answer. The safety of global grains never depends on it.
/// </summary>
/// <param name="LeaseTime">The lease time of the silo that decides.</param>
internal readonly record struct EvictionRules(TimeSpan LeaseTime)
{
    public static readonly TimeSpan ProbePeriod = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan ProbingTime = TimeSpan.FromSeconds(1.5);

    /// <summary>The silence that an expired lease stands for, unless a message disproves it.</summary>
    public TimeSpan InitialSilence => LeaseTime;

    /// <summary>Silence grows by one period for each probe that was not answered.</summary>
    /// <param name="silence">The silence before the probe.</param>
    /// <param name="waited">How long the wait for one period has really taken.</param>
    /// <param name="sinceLastMessage">Null if there is no connection.</param>
    public TimeSpan AfterProbe(TimeSpan silence, TimeSpan waited, TimeSpan? sinceLastMessage)
    {
        var counted = silence + ProbePeriod;

        // A silo that is overloaded itself must not judge, or overload would end one silo after another. The probing starts again.
        if (waited > 2 * ProbePeriod && counted > InitialSilence)
        {
            counted = InitialSilence;
        }

        return sinceLastMessage is { } measured && measured < counted ? measured : counted;
    }

    /// <param name="silence">The silence of a silo that has no lease.</param>
    /// <param name="ownLeaseAge">For how long the deciding silo has held its lease.</param>
    public bool MustEvict(TimeSpan silence, TimeSpan ownLeaseAge)
    {
        // After an outage of the store, the other silos need time to get their leases too.
        if (ownLeaseAge < 2 * LeaseTime)
        {
            return false;
        }

        return silence >= LeaseTime + ProbingTime;
    }
}
