using System.Collections.Concurrent;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>The ticks that this silo is claiming or delivering. A silo that stops waits for them.</summary>
internal sealed class OpenTicks : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly ConcurrentDictionary<Key, Progress> ticks = new();
    private readonly CancellationTokenSource stopping = new();

    public OpenTicks() => Stopping = stopping.Token;

    /// <summary>Canceled when the reminder service stops. The host may have begun to drain its requests long before.</summary>
    public CancellationToken Stopping { get; }

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(OpenTicks), ServiceLifecycleStage.Active, static _ => Task.CompletedTask, StopAsync);

    /// <summary>False if the tick is open already. A claim names only its silo, so two attempts could both take it for theirs.</summary>
    public bool TryOpen(GrainId grain, string name, TickStatus tick) => ticks.TryAdd(KeyOf(grain, name, tick), new());

    public void Close(GrainId grain, string name, TickStatus tick)
    {
        if (ticks.TryRemove(KeyOf(grain, name, tick), out var progress))
        {
            progress.Closed.SetResult();
        }
    }

    public void NoteArrival(GrainId grain, string name, TickStatus tick)
    {
        // An application may call ReceiveReminder itself, with an empty status.
        if (tick.Period > TimeSpan.Zero && ticks.TryGetValue(KeyOf(grain, name, tick), out var progress))
        {
            progress.HasArrived = true;
        }
    }

    /// <summary>True if the open tick has reached an activation in this silo.</summary>
    public bool HasArrived(GrainId grain, string name, TickStatus tick) => ticks[KeyOf(grain, name, tick)].HasArrived;

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(ticks.Values.Select(static tick => tick.Closed.Task)).WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => stopping.Dispose();

    private static Key KeyOf(GrainId grain, string name, TickStatus tick) => new(grain, name, TickClaims.DueTimeOf(tick));

    private readonly record struct Key(GrainId Grain, string Name, DateTime Due);

    private sealed class Progress
    {
        public TaskCompletionSource Closed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool HasArrived { get; set; }
    }
}
