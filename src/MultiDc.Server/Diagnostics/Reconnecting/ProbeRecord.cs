using MultiDc.Grains;

namespace MultiDc.Server.Diagnostics.Reconnecting;

/// <summary>How the open connection has answered a call that was made right after a failed probe.</summary>
internal enum OpenAnswer
{
    None,
    Late,
    Prompt,
}

/// <summary>
/// Decides from the probes of one open connection whether it could be opened again. A failure counts only if the open connection proves
/// that both silos are running, and it is reported only after it has repeated. Pure.
/// </summary>
internal sealed record ProbeRecord
{
    // A load balancer may alternate between two clusters, so one good answer does not end a conflict.
    private const int SuccessesAfterConflict = 4;

    public static ProbeRecord Clean { get; } = new();

    /// <summary>The confirmed failure. Null if there is none.</summary>
    public ProbeFailure? Problem { get; private init; }

    /// <summary>True if the next probe should come soon, to confirm a failure or its end.</summary>
    public bool IsSuspect => Problem is not null || Failures > 0;

    private LinkFault? LastFault { get; init; }

    private int Failures { get; init; }

    private int Successes { get; init; }

    public ProbeRecord AfterSuccess()
    {
        if (LastFault == LinkFault.Conflict && Successes + 1 < SuccessesAfterConflict)
        {
            return this with { Successes = Successes + 1 };
        }

        return Clean;
    }

    public ProbeRecord AfterFailure(ProbeFailure failure, OpenAnswer open)
    {
        if (open == OpenAnswer.None || (open == OpenAnswer.Late && MayBeSlowness(failure.Fault)))
        {
            // This neither confirms a failure nor shows that one has ended.
            return this with { Failures = 0 };
        }

        var failures = failure.Fault == LastFault ? Failures + 1 : 1;
        return new()
        {
            Problem = failures >= FailuresToConfirm(failure.Fault) ? failure : Problem,
            LastFault = failure.Fault,
            Failures = failures,
        };
    }

    private static bool MayBeSlowness(LinkFault fault) => fault is LinkFault.Network or LinkFault.Dns;

    // A silo that has just joined may not be known to all members of its cluster yet.
    private static int FailuresToConfirm(LinkFault fault) => MayBeSlowness(fault) || fault == LinkFault.Conflict ? 3 : 2;
}
