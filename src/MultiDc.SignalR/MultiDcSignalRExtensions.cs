using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection.Extensions;
using MultiDc.SignalR;
using MultiDc.SignalR.Hubs;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Connects the SignalR servers of all datacenters.</summary>
public static class MultiDcSignalRExtensions
{
    /// <summary>
    /// Lets hubs and <see cref="IHubContext{THub}"/> reach the connections of all silos and Orleans clients of the application. A
    /// connection gets each sender's messages in order, and is closed rather than miss one.
    /// </summary>
    /// <remarks>
    /// <para>
    /// Prerequisites: this process is a silo or an Orleans client of an application with global grains, as after
    /// <c>UseMultiDcApplication</c>. The silos of every cluster reference this package, and all senders add the same hub protocols.
    /// </para>
    /// <para>Defaults: it applies to all hubs, and has no options.</para>
    /// </remarks>
    /// <param name="builder">The result of <c>AddSignalR</c>.</param>
    /// <example>
    /// <code>
    /// builder.Services.AddSignalR().AddMultiDc();
    /// </code>
    /// </example>
    public static ISignalRServerBuilder AddMultiDc(this ISignalRServerBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var services = builder.Services.AddMetrics();
        services.TryAddSingleton<BackplaneMetrics>();
        services.TryAddSingleton<Backplane>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, BackplaneLifecycle>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<IClusterClientLifecycle>, BackplaneLifecycle>());
        services.Replace(ServiceDescriptor.Singleton(typeof(HubLifetimeManager<>), typeof(MultiDcHubLifetimeManager<>)));
        return builder;
    }
}
