namespace MultiDc.OrleansProviders.Reminders;

/// <summary>The ticks that this silo is claiming or delivering. A silo that stops waits for them.</summary>
internal sealed class OpenTicks : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly Lock gate = new();
    private readonly Dictionary<(GrainId Grain, string Name), Progress[]> ticks = [];
    private readonly CancellationTokenSource stopping = new();

    public OpenTicks() => Stopping = stopping.Token;

    /// <summary>Canceled when the reminder service stops. The host may have begun to drain its requests long before.</summary>
    public CancellationToken Stopping { get; }

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(OpenTicks), ServiceLifecycleStage.Active, static _ => Task.CompletedTask, StopAsync);

    /// <summary>False if the tick is open already. A claim names only its silo, so two attempts could both take it for theirs.</summary>
    public bool TryOpen(GrainId grain, string name, TickStatus tick)
    {
        lock (gate)
        {
            if (Find(grain, name, tick) is not null)
            {
                return false;
            }

            ticks[(grain, name)] = [.. Of(grain, name), new(TickClaims.DueTimeOf(tick))];
            return true;
        }
    }

    public void Close(GrainId grain, string name, TickStatus tick)
    {
        lock (gate)
        {
            var closed = Find(grain, name, tick);
            closed?.Closed.SetResult();
            if (Array.FindAll(Of(grain, name), one => one != closed) is [_, ..] others)
            {
                ticks[(grain, name)] = others;
            }
            else
            {
                ticks.Remove((grain, name));
            }
        }
    }

    public void NoteArrival(GrainId grain, string name, TickStatus tick)
    {
        // An application may call ReceiveReminder itself, with an empty status.
        if (tick.Period > TimeSpan.Zero && Find(grain, name, tick) is { } progress)
        {
            progress.HasArrived = true;
        }
    }

    /// <summary>True if the open tick has reached an activation in this silo.</summary>
    public bool HasArrived(GrainId grain, string name, TickStatus tick) => Find(grain, name, tick)!.HasArrived;

    public bool HasAny(GrainId grain, string name) => Of(grain, name).Length > 0;

    /// <summary>Completes when the reminder's ticks that are open now have been closed.</summary>
    public Task WaitForAsync(GrainId grain, string name) => WaitForAsync(Of(grain, name));

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        Task closed;
        lock (gate)
        {
            closed = WaitForAsync(ticks.Values.SelectMany(static ofReminder => ofReminder));
        }

        await closed.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => stopping.Dispose();

    private static Task WaitForAsync(IEnumerable<Progress> some) => Task.WhenAll(some.Select(static one => one.Closed.Task));

    private Progress? Find(GrainId grain, string name, TickStatus tick) =>
        Array.Find(Of(grain, name), one => one.Due == TickClaims.DueTimeOf(tick));

    private Progress[] Of(GrainId grain, string name)
    {
        lock (gate)
        {
            return ticks.GetValueOrDefault((grain, name), []);
        }
    }

    private sealed class Progress(DateTime due)
    {
        public DateTime Due => due;

        public TaskCompletionSource Closed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool HasArrived { get; set; }
    }
}
