using Microsoft.Extensions.DependencyInjection;

namespace MultiDc.Server.Hosting;

/// <summary>
/// Keeps the start of the development silo short. At the usual level, Orleans prints all its options, and each replica its election. The
/// application's own rules count first.
/// </summary>
internal static class DevelopmentLogging
{
    private static readonly (string Category, LogLevel Level)[] Levels =
    [
        ("Orleans", LogLevel.Warning),

        // These warn when all is well: about the type of garbage collector, and about the first period of a watchdog.
        ("Orleans.Runtime.Silo", LogLevel.Error),
        ("Orleans.Runtime.Watchdog", LogLevel.Error),

        // Orleans places each grain through Polly, which logs every attempt.
        ("Polly", LogLevel.Warning),
        ("MultiDc.Routing", LogLevel.Warning),
        ("MultiDc.Storage", LogLevel.Warning),
        ("MultiDc.Server", LogLevel.Warning),
        ("MultiDc.Server.Hosting", LogLevel.Information),
    ];

    public static void AddTo(IServiceCollection services) => services.PostConfigure<LoggerFilterOptions>(Quieten);

    public static void Quieten(LoggerFilterOptions filters)
    {
        // Who has chosen another level for everything wants more, or less.
        LoggerFilterRule[] own = [.. filters.Rules.Where(static rule => rule.ProviderName is null)];
        if ((own.LastOrDefault(static rule => rule.CategoryName is null)?.LogLevel ?? filters.MinLevel) != LogLevel.Information)
        {
            return;
        }

        foreach (var (category, level) in Levels)
        {
            if (!own.Any(rule => rule.CategoryName is { } named && category.StartsWith(named, StringComparison.OrdinalIgnoreCase)))
            {
                filters.Rules.Add(new(null, category, level, null));
            }
        }
    }
}
