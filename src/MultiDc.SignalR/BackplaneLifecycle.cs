using Microsoft.Extensions.DependencyInjection;

namespace MultiDc.SignalR;

/// <summary>Runs the backplane while its silo or client can call grains. It is resolved late, because it needs them.</summary>
internal sealed class BackplaneLifecycle(IServiceProvider services)
    : ILifecycleParticipant<ISiloLifecycle>, ILifecycleParticipant<IClusterClientLifecycle>
{
    // Grains have been deactivated by then, so that their last messages are sent too, and the links to other clusters are still open.
    private const int StopStage = ServiceLifecycleStage.ApplicationServices + 1;

    private Backplane? started;

    public void Participate(ISiloLifecycle lifecycle) => Subscribe(lifecycle);

    public void Participate(IClusterClientLifecycle lifecycle) => Subscribe(lifecycle);

    private void Subscribe(ILifecycleObservable lifecycle)
    {
        lifecycle.Subscribe(nameof(Backplane), ServiceLifecycleStage.Active, _ =>
        {
            started = services.GetRequiredService<Backplane>();
            started.Start();
            return Task.CompletedTask;
        });
        lifecycle.Subscribe(
            nameof(Backplane), StopStage, static _ => Task.CompletedTask, stop => started?.StopAsync(stop) ?? Task.CompletedTask);
    }
}
