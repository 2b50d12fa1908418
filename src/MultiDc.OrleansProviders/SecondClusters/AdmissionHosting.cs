using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.Hosting;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.SecondClusters;

/// <summary>Connects <see cref="ClusterAdmission"/> with the life of a silo and of its grains.</summary>
internal static class AdmissionHosting
{
    public static void AddClusterAdmission(this IServiceCollection services, bool hasGlobalGrains = false)
    {
        services.TryAddSingleton<ClusterAdmission>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, Lifecycle>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, KeyTypeRecorder>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IConfigureGrainContextProvider, Gates>());
        if (hasGlobalGrains)
        {
            services.TryAddSingleton<GlobalGrainsInUse>();
        }
    }

    // Streams add the other services of global grains too.
    private sealed class GlobalGrainsInUse;

    private sealed class Lifecycle(IServiceProvider services, ClusterAdmission admission) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle)
        {
            // The silo is in its membership table by then, but takes no calls yet.
            lifecycle.Subscribe(
                nameof(ClusterAdmission), ServiceLifecycleStage.AfterRuntimeGrainServices + 1,
                start => Task.Run(() => CheckAsync(start), start));
            lifecycle.Subscribe(
                nameof(ClusterAdmission), ServiceLifecycleStage.RuntimeServices, static _ => Task.CompletedTask, admission.StopAsync);
            lifecycle.Subscribe(nameof(ClusterAdmission), ServiceLifecycleStage.Active, _ =>
            {
                if (services.HostsMultiDc())
                {
                    StartWithReplicas();
                }

                return Task.CompletedTask;
            });
        }

        private async Task CheckAsync(CancellationToken cancellationToken)
        {
            admission.Prepare(services.GetService<GlobalGrainsInUse>() is not null);
            if (!services.HostsMultiDc())
            {
                await admission.CheckAsync(cancellationToken).ConfigureAwait(false);
                admission.Start();
            }
        }

        // The replicas in this silo start after it, and stop before it.
        private void StartWithReplicas()
        {
            admission.Start();
            if (services.GetService<GrainsBeforeReplicas>() is { AfterGrains: var others } order)
            {
                order.AfterGrains = stop => Task.WhenAll(others(stop), admission.StopAsync(stop));
            }
        }
    }

    private sealed class Gates(ClusterAdmission admission) : IConfigureGrainContextProvider
    {
        public bool TryGetConfigurator(
            GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator)
        {
            configurator = admission.RegistrationsOf(GlobalTypes.NameOf(grainType)) is [_, ..] needed ? new Gate(needed) : null;
            return configurator is not null;
        }
    }

    // A silo may have started while MultiDc was unavailable.
    private sealed class Gate(SiloRegistration[] needed) : IConfigureGrainContext
    {
        public void Configure(IGrainContext context) => context.ObservableLifecycle.Subscribe(
            nameof(ClusterAdmission), GrainLifecycleStage.First,
            start => Task.WhenAll(needed.Select(static one => one.JoinAsync())).WaitAsync(start));
    }
}
