using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.OrleansInternals;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>The evidence on which Orleans' own failure detection rests.</summary>
internal static class OrleansMembership
{
    public static readonly NamedPackage Core = new(OrleansRuntime.Core.Name);
    public static readonly NamedPackage Package = new(OrleansRuntime.Package.Name);

    private static readonly NamedType Prober = Package.Declare("Orleans.Runtime.MembershipService.IRemoteSiloProber");
    private static readonly NamedMember Probe = Prober.Method("Probe", typeof(SiloAddress), typeof(int), typeof(CancellationToken));
    private static readonly NamedType Connections = Core.Declare("Orleans.Runtime.Messaging.ConnectionManager");
    private static readonly NamedMember SinceLastMessage = Connections.Method("GetElapsedSinceLastMessageReceived", typeof(SiloAddress));

    /// <summary>Pings a silo. The answer needs no grain, directory or membership table.</summary>
    public static Task ProbeAsync(IServiceProvider services, SiloAddress silo) =>
        (Task)Probe.Invoke(services.GetRequiredService(Prober.Type), silo, 0, CancellationToken.None)!;

    /// <summary>Null if no open connection has received a message from that silo.</summary>
    public static TimeSpan? SinceLastMessageOf(IServiceProvider services, SiloAddress silo) =>
        (TimeSpan?)SinceLastMessage.Invoke(services.GetRequiredService(Connections.Type), silo);
}
