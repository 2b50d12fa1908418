using Microsoft.Extensions.Logging;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>What behaves differently in this silo than in a single cluster. Each warning is logged once, and shown to operators.</summary>
internal sealed partial class SiloWarnings(ILogger<SiloWarnings> logger)
{
    // All silos read the reports, so further warnings are only logged.
    private const int MaxReported = 20;

    private readonly Lock gate = new();
    private readonly HashSet<string> logged = [];

    /// <summary>Null if there are none. It is the same array until a warning is added or removed.</summary>
    public string[]? Reported { get; private set; }

    /// <param name="warning">It names a class and not a grain, so that the number of warnings is bounded.</param>
    public void Add(string warning)
    {
        lock (gate)
        {
            if (!logged.Add(warning))
            {
                return;
            }

            if (logged.Count <= MaxReported)
            {
                Reported = [.. Reported ?? [], warning];
            }
        }

        LogWarning(logger, warning);
    }

    public void RemoveAll(Predicate<string> isOutdated)
    {
        lock (gate)
        {
            if (logged.RemoveWhere(isOutdated) > 0)
            {
                Reported = logged.Count == 0 ? null : [.. logged.Take(MaxReported)];
            }
        }
    }

    [LoggerMessage(6360, LogLevel.Warning, "Global grains: {Warning}")]
    private static partial void LogWarning(ILogger logger, string warning);
}
