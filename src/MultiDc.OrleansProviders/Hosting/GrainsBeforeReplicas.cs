using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.Hosting;
using Orleans.Metadata;

namespace MultiDc.OrleansProviders.Hosting;

/// <summary>
/// A silo that stops deactivates all grains at once. If it hosts MultiDc, its replicas are among them, and a grain that writes in
/// <c>OnDeactivateAsync</c> would find them gone. So this deactivates the application's grains one stage earlier.
/// </summary>
internal sealed class GrainsBeforeReplicas(IServiceProvider services)
    : IConfigureGrainContextProvider, IConfigureGrainContext, ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan StatusPause = TimeSpan.FromMilliseconds(10);
    private const int MaxStatusPauses = 500;

    private readonly ConcurrentDictionary<IGrainContext, bool> activations = new(ReferenceEqualityComparer.Instance);

    /// <summary>Runs when the grains are gone, and the replicas are still there.</summary>
    public Func<CancellationToken, Task> AfterGrains { get; set; } = static _ => Task.CompletedTask;

    public bool TryGetConfigurator(
        GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator)
    {
        var isOfApplication = services.HostsMultiDc()
            && services.GetRequiredService<GrainClassMap>().TryGetGrainClass(grainType, out var type)
            && type.Assembly.GetName().Name != "MultiDc.Server";
        configurator = isOfApplication ? this : null;
        return isOfApplication;
    }

    public void Configure(IGrainContext context)
    {
        activations[context] = true;
        context.Deactivated.ContinueWith(
            deactivated => activations.TryRemove(context, out _), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (services.HostsMultiDc())
        {
            lifecycle.Subscribe(nameof(GrainsBeforeReplicas), ServiceLifecycleStage.BecomeActive, _ => Task.CompletedTask, StopAsync);
        }
    }

    // If the host's time runs out, Orleans goes on and logs the grains that are left.
    private async Task StopAsync(CancellationToken cancellationToken)
    {
        // The silo leaves the cluster in this same stage. Until then, a call would activate a grain again.
        var status = services.GetRequiredService<ISiloStatusOracle>();
        for (var i = 0; i < MaxStatusPauses && status.CurrentStatus == SiloStatus.Active && !cancellationToken.IsCancellationRequested; i++)
        {
            await Task.Delay(StatusPause, CancellationToken.None).ConfigureAwait(false);
        }

        if (cancellationToken.IsCancellationRequested)
        {
            return;
        }

        var grains = activations.Keys;
        foreach (var grain in grains)
        {
            grain.Deactivate(new(DeactivationReasonCode.ShuttingDown, "This process is terminating."), cancellationToken);
        }

        await Task.WhenAll(grains.Select(static grain => grain.Deactivated)).WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await AfterGrains(cancellationToken).ConfigureAwait(false);
    }
}
