using MultiDc.OrleansProviders.Deadlines.Core;

namespace MultiDc.OrleansProviders.Deadlines.Runtime;

/// <summary>Carries out an <see cref="Agenda"/> with one timer. Any thread may use it.</summary>
/// <param name="agenda">Decides what is next.</param>
/// <param name="clock">The time of deadlines.</param>
/// <param name="metrics">Counts the queued deadlines.</param>
/// <param name="attempt">Tries to run a deadline, and never throws.</param>
internal sealed class DeadlineQueue(
    Agenda agenda, DeadlineClock clock, DeadlineMetrics metrics, Func<Appointment, Task<AttemptResult>> attempt)
{
    // The wall clock can jump while a timer runs.
    private const long LongestSleep = 1_000;

    // A handler that hangs must not keep other grains waiting.
    private static readonly TimeSpan SlotTime = TimeSpan.FromSeconds(2);

    private readonly Lock gate = new();
    private ITimer? timer;
    private int counted;

    /// <summary>Call it outside any grain, because the attempts inherit its context.</summary>
    public void Start() => Change(() => timer = clock.Time.CreateTimer(
        static self => ((DeadlineQueue)self!).StartDue(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan));

    public void Stop() => Change(() =>
    {
        timer?.Dispose();
        timer = null;
    });

    /// <inheritdoc cref="Agenda.TryAdd"/>
    public bool TryAdd(StoredDeadline deadline, ulong markRevision)
    {
        var isAdded = false;
        Change(() => isAdded = agenda.TryAdd(deadline, markRevision));
        return isAdded;
    }

    public void Remove(StoredDeadline deadline) => Change(() => agenda.Remove(deadline));

    private void Change(Action change)
    {
        lock (gate)
        {
            change();
            metrics.Queued.Add(agenda.Count - counted);
            counted = agenda.Count;
            var sleep = agenda.NextAt is { } next ? Math.Clamp(next - clock.Now, 0, LongestSleep) : Timeout.Infinite;
            timer?.Change(TimeSpan.FromMilliseconds(sleep), Timeout.InfiniteTimeSpan);
        }
    }

    private void StartDue()
    {
        List<Appointment> due = [];
        Change(() => due = agenda.TakeDue(clock.Now));
        due.ForEach(appointment => RunAsync(appointment).Ignore());
    }

    private async Task RunAsync(Appointment appointment)
    {
        var running = attempt(appointment);
        await ((Task)running).WaitAsync(SlotTime, clock.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Change(agenda.FreeSlot);
        var result = await running.ConfigureAwait(false);
        Change(() => agenda.End(appointment, result, clock.Now));
    }
}
