using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>What a silo knows about the others when it judges itself.</summary>
internal enum Surroundings
{
    /// <summary>They answer.</summary>
    Normal,

    /// <summary>None answers, so there is nothing to compare with.</summary>
    Silent,

    /// <summary>One of them was slow in the same way, and became quick as soon as it had handed over its leaders.</summary>
    JustRelieved,
}

/// <summary>Turns momentary findings into a stable verdict, so that leaders do not move back and forth.</summary>
internal sealed class HealthState(HealthSettings settings)
{
    /// <summary>A process is slow while it compiles its code and opens its replicas.</summary>
    public static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(10);

    public static readonly TimeSpan Confirmation = TimeSpan.FromSeconds(2);
    public static readonly TimeSpan FirstProbation = TimeSpan.FromSeconds(30);
    public static readonly TimeSpan LongestProbation = TimeSpan.FromMinutes(2);

    /// <summary>How long a relapse lengthens the next probation, and how long leaders stay if the load is the cause.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromMinutes(10);

    // Even an overloaded store finishes a write within this many election timeouts.
    private const int OverloadedTimeouts = 3;

    // The delays of a network partition stay in the measurements for about five seconds after it has ended.
    private static readonly TimeSpan Lasting = TimeSpan.FromSeconds(8);

    private TimeSpan degradedAt;
    private TimeSpan? firstComparedAt;
    private TimeSpan? slowSince;
    private bool wasSilent;
    private TimeSpan lastSlowAt;
    private TimeSpan? recoveredAt;
    private TimeSpan? overloadedAt;
    private TimeSpan probation = FirstProbation;

    public Fitness Fitness { get; private set; }

    /// <summary>Null unless the silo is degraded or recovering.</summary>
    public Degradation? Verdict { get; private set; }

    /// <summary>True if the slowness came here together with the leaders of another silo.</summary>
    public bool IsOverloaded => overloadedAt is not null;

    /// <param name="slowness">Null if the silo is as quick as the others.</param>
    /// <param name="surroundings">What is known about the others.</param>
    /// <param name="now">A time that never goes back.</param>
    public void Observe(Slowness? slowness, Surroundings surroundings, TimeSpan now)
    {
        if (surroundings != Surroundings.Silent)
        {
            firstComparedAt ??= now;

            // The first report after a silence may be from before the other silo's own pause.
            slowSince = wasSilent ? null : slowSince;
        }

        wasSilent = surroundings == Surroundings.Silent;
        if (now - overloadedAt >= Memory || now - lastSlowAt >= FirstProbation)
        {
            overloadedAt = null;
        }

        if (slowness is { } slow && (slow.IsHung || now - firstComparedAt >= WarmUp))
        {
            ObserveSlow(slow, surroundings, now);
        }
        else
        {
            ObserveQuick(now);
        }
    }

    private void ObserveQuick(TimeSpan now)
    {
        slowSince = null;
        if (Verdict is not null && now - lastSlowAt >= probation)
        {
            Verdict = null;
            recoveredAt = now;
        }
        else if (Verdict is { IsRecovering: false })
        {
            Verdict = Verdict with { IsRecovering = true };
        }

        Fitness = Verdict is null ? Fitness.Healthy : Fitness.Doubtful;
    }

    private void ObserveSlow(Slowness slow, Surroundings surroundings, TimeSpan now)
    {
        slowSince ??= now;
        lastSlowAt = now;
        var isConfirmed = Verdict is not null || slow.IsHung || now - slowSince >= Confirmation;
        if (isConfirmed && Verdict is null && surroundings == Surroundings.JustRelieved)
        {
            overloadedAt ??= now;
        }

        var isExcused = IsOverloaded && Verdict is null && slow.Delay < OverloadedTimeouts * settings.ElectionTimeout;
        if (!isConfirmed || isExcused)
        {
            Fitness = Fitness.Doubtful;
            return;
        }

        // Without answers, the others may be down instead. It is harmless to offer them the leaders, but a verdict could be wrong.
        Fitness = Fitness.Degraded;
        if (surroundings == Surroundings.Silent)
        {
            return;
        }

        if (Verdict is null)
        {
            probation = NextProbation(now);
            degradedAt = now;
        }

        Verdict = new(settings.Datacenter, settings.Silo, slow.Cause, slow.Delay, slow.Elsewhere)
        {
            IsLasting = now - degradedAt >= Lasting,
        };
    }

    private TimeSpan NextProbation(TimeSpan now)
    {
        if (recoveredAt is null || now - recoveredAt >= Memory)
        {
            return FirstProbation;
        }

        return 2 * probation < LongestProbation ? 2 * probation : LongestProbation;
    }
}
