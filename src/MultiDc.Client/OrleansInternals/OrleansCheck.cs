using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace MultiDc.Client.OrleansInternals;

/// <summary>Checks at startup that Orleans has the types and members that an assembly declares.</summary>
internal sealed partial class OrleansCheck(params NamedPackage[] packages)
{
    public const string SupportedVersions = "[10.4.2, 10.5.0)";

    private readonly Gap[] gaps =
        [.. packages.SelectMany(static one => one.FindMissing().Select(name => new Gap($"{name} in {one}", one.Warning)))];

    /// <summary>Runs while services are registered, because Orleans creates some of them before it runs its validators.</summary>
    /// <param name="services">A test can register another check here.</param>
    public void Run(IServiceCollection services)
    {
        var registered = services.FirstOrDefault(static one => one.ServiceType == typeof(OrleansCheck))?.ImplementationInstance;
        var gaps = (registered as OrleansCheck ?? this).gaps;
        string[] required = [.. gaps.Where(static gap => gap.Warning is null).Select(static gap => gap.Name)];
        if (required.Length > 0)
        {
            throw Failure(required);
        }

        // There is no logger yet.
        foreach (var gap in gaps)
        {
            services.AddSingleton(gap);
            services.TryAddEnumerable(ServiceDescriptor.Singleton<IConfigurationValidator, GapWarnings>());
        }
    }

    public static OrleansConfigurationException Failure(params string[] names) => new(
        $"MultiDc depends on types or members that are missing or have changed: {string.Join("; ", names)}. This release supports "
        + $"Orleans {SupportedVersions}. Use a version in that range for all Orleans packages, or upgrade all MultiDc packages.");

    [LoggerMessage(
        1135, LogLevel.Warning,
        "{Name} is missing or has changed. {Consequence} Use Orleans {SupportedVersions}, or upgrade all MultiDc packages")]
    private static partial void LogGap(ILogger logger, string name, string? consequence, string supportedVersions);

    private sealed record Gap(string Name, string? Warning);

    private sealed class GapWarnings(IEnumerable<Gap> gaps, ILogger<OrleansCheck> logger) : IConfigurationValidator
    {
        public void ValidateConfiguration()
        {
            foreach (var gap in gaps.Distinct())
            {
                LogGap(logger, gap.Name, gap.Warning, SupportedVersions);
            }
        }
    }
}
