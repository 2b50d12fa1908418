namespace MultiDc.Server.Basics;

/// <summary>How suitable a silo is for leaders, from best to worst. Silos exchange these numbers, so they must not change.</summary>
internal enum Fitness
{
    /// <summary>It may get leaders.</summary>
    Healthy = 0,

    /// <summary>It has just become slow, or was degraded recently. It keeps its leaders, but gets no others.</summary>
    Doubtful = 1,

    /// <summary>It hands its leaders over.</summary>
    Degraded = 2,

    /// <summary>It is stopping gracefully. It hands its leaders over, and declines any that it is offered.</summary>
    Stopping = 3,
}
