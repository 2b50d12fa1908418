using Microsoft.Extensions.DependencyInjection;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>Stops a silo or client from starting on a version of Orleans that lacks something that this folder uses.</summary>
internal sealed class OrleansCheck(params NamedPackage[] packages)
{
    public const string SupportedVersions = "[10.4.2, 10.5.0)";

    public static readonly NamedPackage[] AllPackages =
    [
        OrleansRuntime.Core, OrleansRuntime.Package, PlacementFailures.Package, OrleansTransactions.Package, OrleansJournals.Package,
        OrleansStreaming.Package, OrleansStreaming.Channels, OrleansAdoNet.Package, HostedAccess.Package,
    ];

    private static readonly OrleansCheck OfProcess = new(AllPackages);

    private readonly string[] missing = [.. packages.SelectMany(static one => one.FindMissing().Select(name => $"{name} in {one}"))];

    /// <summary>Runs while services are registered, because Orleans creates some of them before it runs its validators.</summary>
    /// <param name="services">A test can register another check here.</param>
    public static void Run(IServiceCollection services)
    {
        var check = services.FirstOrDefault(static one => one.ServiceType == typeof(OrleansCheck))?.ImplementationInstance as OrleansCheck;
        if ((check ?? OfProcess).missing is [_, ..] names)
        {
            throw Failure(names);
        }
    }

    public static OrleansConfigurationException Failure(params string[] names) => new(
        $"MultiDc depends on types or members that are missing or have changed: {string.Join("; ", names)}. This release supports "
        + $"Orleans {SupportedVersions}. Use a version in that range for all Orleans packages, or upgrade all MultiDc packages.");
}
