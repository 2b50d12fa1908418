namespace MultiDc.OrleansProviders.Reminders;

/// <summary>How a claimed tick has failed.</summary>
internal enum TickFailure
{
    /// <summary>The grain has thrown, or its silo has died. Nobody may send the tick again.</summary>
    MayHaveRun,

    /// <summary>The tick has not run, and this silo is stopping.</summary>
    Interrupted,

    /// <summary>The tick has not run, and the time for retries is over.</summary>
    Undeliverable,
}
