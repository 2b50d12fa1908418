using MultiDc.Client.OrleansInternals;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>The declarations that <see cref="OrleansCheck"/> verifies at startup.</summary>
internal static class OrleansPackages
{
    public static readonly NamedPackage[] All =
    [
        OrleansRuntime.Core, OrleansRuntime.Package, PlacementFailures.Package, OrleansTransactions.Package, OrleansJournals.Package,
        OrleansStreaming.Package, OrleansStreaming.Channels, OrleansAdoNet.Package, OrleansReminders.Package, HostedAccess.Package,
        IncomingCalls.Core, IncomingCalls.Package, OrleansGateways.Core, OrleansRuntime.Abstractions, OrleansActivations.Package,
        OrleansMembership.Core, OrleansMembership.Package,
    ];

    public static readonly OrleansCheck Check = new(All);
}
