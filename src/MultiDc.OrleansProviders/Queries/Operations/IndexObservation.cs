namespace MultiDc.OrleansProviders.Queries.Operations;

internal enum IndexHealth
{
    /// <summary>It must be observed for longer.</summary>
    Undecided,

    /// <summary>It is ready, or its silo is making progress.</summary>
    Healthy,

    Undeclared,

    UnreadableState,

    /// <summary>Its silo reports a problem, and makes no progress.</summary>
    Failing,

    /// <summary>Its silo reports no problem, but makes no progress.</summary>
    Stalled,
}

/// <summary>Judges an index from successive statuses, because one alone cannot tell a handover or a retry from a lasting failure.</summary>
/// <param name="Status">The latest status.</param>
internal sealed record IndexObservation(IndexStatus Status)
{
    /// <summary>The other silos try to take over every three seconds.</summary>
    public static readonly TimeSpan LongestHandover = TimeSpan.FromSeconds(6);

    /// <summary>A build saves its position after at most 1,000 states, and the worker key of a crashed silo lasts 10 seconds.</summary>
    public static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(15);

    /// <summary>The time from the first status to the latest.</summary>
    public TimeSpan Age { get; private init; }

    public TimeSpan WithoutWorker { get; private init; }

    public bool HasProgressed { get; private init; }

    /// <summary>True once it is known whether a silo declares the index.</summary>
    public bool KnowsWorker => Status.Worker is not null || WithoutWorker >= LongestHandover;

    public IndexHealth Health => this switch
    {
        { KnowsWorker: false } => IndexHealth.Undecided,
        { Status.Worker: null } => IndexHealth.Undeclared,
        { Status.HasUnreadableState: true } => IndexHealth.UnreadableState,
        { Status: { State: IndexState.Ready, Problem: null } } => IndexHealth.Healthy,

        // A silo clears the report of a transient failure only when its whole build has ended.
        { HasProgressed: true } => IndexHealth.Healthy,
        _ when Age < LongestPause => IndexHealth.Undecided,
        { Status.Problem: not null } => IndexHealth.Failing,
        _ => IndexHealth.Stalled,
    };

    /// <param name="next">A later status.</param>
    /// <param name="elapsed">The time since the previous one.</param>
    public IndexObservation Then(IndexStatus next, TimeSpan elapsed) => new(next)
    {
        Age = Age + elapsed,
        WithoutWorker = next.Worker is null && Status.Worker is null ? WithoutWorker + elapsed : TimeSpan.Zero,
        HasProgressed = HasProgressed || IsProgress(Status, next),
    };

    private static bool IsProgress(IndexStatus before, IndexStatus after)
    {
        if (before.State == IndexState.Behind && after.State == IndexState.Behind)
        {
            // Writers without the index also change the marks, so that alone does not outweigh a problem.
            return after.Marks < before.Marks || (after.FirstMarks != before.FirstMarks && after.Problem is null);
        }

        return after.CompleteShards > before.CompleteShards || after.StatesDone != before.StatesDone;
    }
}
