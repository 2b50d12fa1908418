namespace MultiDc.Server.Tests.Cluster;

/// <summary>Holds a stop up when the silo has left its cluster, and its gateway is still open.</summary>
internal sealed class HeldStop : ILifecycleParticipant<ISiloLifecycle>
{
    public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(HeldStop), ServiceLifecycleStage.BecomeActive - 1, static _ => Task.CompletedTask, _ =>
        {
            Reached.SetResult();
            return Released.Task;
        });
}
