using System.Collections.Concurrent;
using MultiDc.Trials.Drills.Checks;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>Repeats steps at a limited rate. Counts their successes by kind, and notices violations and workers that are stuck.</summary>
internal sealed class PacedWork(TimeProvider time)
{
    private readonly ConcurrentDictionary<string, long> successes = new();
    private readonly ConcurrentDictionary<object, (string Kind, long At)> lastSuccesses = new();
    private readonly ConcurrentQueue<string> failures = new();

    public SortedDictionary<string, long> Successes => new(successes, StringComparer.Ordinal);

    public string[] Problems =>
    [
        .. failures,
        .. lastSuccesses.Values.Where(last => time.GetElapsedTime(last.At) > SoakClient.Patience)
            .Select(static last => $"{last.Kind}: nothing got through for {SoakClient.Patience.TotalMinutes:0} minutes"),
    ];

    /// <summary>Starts at most one step in each period. What a fault has held up is not made up for.</summary>
    public Task RepeatAsync(string kind, TimeSpan period, Func<Task<bool>> step, CancellationToken stop) => RunAsync(
        kind,
        async () =>
        {
            using var timer = new PeriodicTimer(period, time);
            successes.TryAdd(kind, 0);
            lastSuccesses[timer] = (kind, time.GetTimestamp());
            do
            {
                if (await step())
                {
                    successes.AddOrUpdate(kind, 1, static (_, count) => count + 1);
                    lastSuccesses[timer] = (kind, time.GetTimestamp());
                }
            }
            while (await timer.WaitForNextTickAsync(stop));
        },
        stop);

    /// <summary>Runs work until it is stopped. An exception ends it, and becomes a problem.</summary>
    public async Task RunAsync(string kind, Func<Task> work, CancellationToken stop)
    {
        try
        {
            await work();
        }
        catch (Exception exception)
        {
            if (exception is not OperationCanceledException || !stop.IsCancellationRequested)
            {
                failures.Enqueue($"{kind}: {(exception is ViolationException ? exception.Message : exception.ToString())}");
            }
        }
    }
}
