using MultiDc.Client.OrleansInternals;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>The call filters of a silo that hosts MultiDc. Like Orleans' optional packages, the server is not referenced.</summary>
internal static class HostedAccess
{
    public static readonly NamedPackage Package = new("MultiDc.Server");

    private static readonly NamedType ClientFilter = Package.Declare("MultiDc.Server.Access.ClientCallFilter");

    /// <summary>True for all filters of the server, so that a new one cannot be bypassed.</summary>
    public static bool IsAccessFilter(IIncomingGrainCallFilter filter) =>
        Package.Assembly is not null && filter.GetType().Assembly == ClientFilter.Type.Assembly;
}
