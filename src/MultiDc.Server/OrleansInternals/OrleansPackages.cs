using MultiDc.Client.OrleansInternals;

namespace MultiDc.Server.OrleansInternals;

/// <summary>The declarations that <see cref="OrleansCheck"/> verifies at startup.</summary>
internal static class OrleansPackages
{
    public static readonly NamedPackage[] All =
    [
        ProviderTypes.Runtime, ProviderTypes.Reminders, ProviderTypes.Streaming, ProviderTypes.Transactions,
        ClientInterfaces.Core, ClientInterfaces.Abstractions, ClientInterfaces.Streaming, OrleansMetadataSource.Package,
        BackPressure.Package,
    ];

    public static readonly OrleansCheck Check = new(All);
}
