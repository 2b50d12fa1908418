using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.Hosting;

/// <summary>
/// A silo's lifecycle that sets startup tasks aside. No stage could wait for MultiDc: the gateway opens in the stage of these tasks, and
/// MultiDc's hosted services start after the last one.
/// </summary>
internal sealed class DeferringLifecycle(ILogger<SiloLifecycleSubject> logger, ILocalSiloDetails silo) : SiloLifecycleSubject(logger, silo)
{
    private readonly SiloLifecycleSubject tasks = new(logger);
    private readonly TaskCompletionSource<Task> started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource waited = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Ends when the silo has started without its tasks.</summary>
    public Task Started => started.Task.Unwrap();

    /// <summary>Ends when MultiDc has answered. It is cancelled if the silo stops first.</summary>
    public Task Waited => waited.Task;

    public override IDisposable Subscribe(string observerName, int stage, ILifecycleObserver observer) =>
        observerName == OrleansRuntime.StartupTask.FullName && stage >= ServiceLifecycleStage.Active
            ? tasks.Subscribe(observerName, stage, observer)
            : base.Subscribe(observerName, stage, observer);

    public override Task OnStart(CancellationToken cancellationToken = default)
    {
        var start = base.OnStart(cancellationToken);
        started.TrySetResult(start);
        return start;
    }

    public override Task OnStop(CancellationToken cancellationToken = default)
    {
        waited.TrySetCanceled(CancellationToken.None);
        return base.OnStop(cancellationToken);
    }

    public Task RunTasksAsync(CancellationToken cancellationToken)
    {
        waited.TrySetResult();
        return tasks.OnStart(cancellationToken);
    }
}
