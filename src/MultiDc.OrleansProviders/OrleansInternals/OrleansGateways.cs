using System.Runtime.Serialization;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.OrleansInternals;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>How an Orleans client chooses its gateways, and what it sees of their shutdown.</summary>
internal static class OrleansGateways
{
    public static readonly NamedPackage Core = new(OrleansRuntime.Core.Name);

    private static readonly NamedType Observer = Core.Declare("Orleans.ClientObservers.IClientGatewayObserver");
    private static readonly NamedMember StopSending = Observer.Call<SiloAddress>("StopSendingToGateway", 0);
    private static readonly NamedType Manager = Core.Declare("Orleans.Messaging.GatewayManager");

    private static readonly NamedMember Update =
        Manager.Method("UpdateLiveGatewaysSnapshot", typeof(IEnumerable<SiloAddress>), typeof(TimeSpan));

    private static readonly NamedMember Refresh = Manager.Method("RefreshGatewaySnapshot");

    /// <summary>The gateway that announces its shutdown with this call. Null for any other call.</summary>
    public static SiloAddress? FindStoppingGateway(IGrainCallContext call) =>
        call.InterfaceName == Observer.FullName && call.MethodName == StopSending.Name ? (SiloAddress?)call.Request.GetArgument(0) : null;

    /// <summary>Replaces the client's list until its next refresh. Connections to stopping gateways stay open.</summary>
    public static Task UseOnlyAsync(IServiceProvider services, Uri[] gateways) => (Task)Update.Invoke(
        services.GetRequiredService(Manager.Type), gateways.Select(static one => one.ToGatewayAddress()).ToList(), TimeSpan.Zero)!;

    /// <summary>Does the client's periodic refresh now. It closes the connections to gateways that are no longer listed.</summary>
    public static Task RefreshAsync(IServiceProvider services) => (Task)Refresh.Invoke(services.GetRequiredService(Manager.Type))!;

    /// <summary>True if a stopping silo has rejected the client's own message instead of delivering it.</summary>
    public static bool IsRejectedByStoppingSilo(Exception exception) => exception is OrleansMessageRejectionException
        && exception.Message.StartsWith("Silo stopping", StringComparison.Ordinal) && !WasThrownElsewhere(exception);

    // The client itself creates the exception for a rejection. One that a method has passed on has a stack trace from its silo.
    private static bool WasThrownElsewhere(Exception exception)
    {
#pragma warning disable SYSLIB0050, SYSLIB0051 // Nothing else shows that stack trace separately.
        var info = new SerializationInfo(exception.GetType(), new FormatterConverter());
        exception.GetObjectData(info, default);
#pragma warning restore SYSLIB0050, SYSLIB0051
        return !string.IsNullOrEmpty(info.GetString("RemoteStackTraceString"));
    }
}
