namespace MultiDc.Bank;

// The load of "multidc drill gray". Calls start at a fixed rate, so that a slow call does not hide the delay of those behind it.
internal sealed partial class Callers
{
    private const int CountersOfHome = 3;
    private const int GetsPerIncrement = 4;
    private static readonly TimeSpan PacedInterval = TimeSpan.FromSeconds(1.0 / CountersOfHome);
    private static readonly TimeSpan PacedTimeout = TimeSpan.FromSeconds(10);

    private static string CounterOf(string home, string set, int number) => $"{home}/{set}-{number % CountersOfHome}";

    /// <summary>Activates a home's counters, and returns whether all of them run there.</summary>
    private async Task<bool> SettleAsync(string set, string home)
    {
        var counters = Enumerable.Range(0, CountersOfHome).Select(number => grains.GetGrain<ICounterGrain>(CounterOf(home, set, number)));
        string[] clusters = [];
        var hasAnswered = await TryAsync(async () =>
            clusters = await Task.WhenAll(counters.Select(static counter => counter.GetClusterAsync())).WaitAsync(PacedTimeout));
        return hasAnswered && clusters.All(cluster => cluster == home);
    }

    private async Task PaceAsync(string set, string home, int caller)
    {
        using var timer = new PeriodicTimer(PacedInterval);
        var open = new List<Task>();
        var increment = Task.CompletedTask;
        for (var number = 0; await timer.WaitForNextTickAsync() && !isResting; number++)
        {
            // Only one increment is open at a time, because they would otherwise queue up in the grain when the store is slow.
            var increments = number % GetsPerIncrement == 0 && increment.IsCompleted;
            var key = CounterOf(home, set, number);
            var call = TryAsync(() => CallCounterAsync(key, increments, caller));
            if (increments)
            {
                increment = call;
            }

            open.RemoveAll(static earlier => earlier.IsCompleted);
            open.Add(call);
        }

        await Task.WhenAll(open);
    }

    private async Task CallCounterAsync(string key, bool increments, int caller)
    {
        var counter = grains.GetGrain<ICounterGrain>(key);
        var seen = await RecordAsync("get", key, "", () => counter.GetAsync().WaitAsync(PacedTimeout));
        if (increments)
        {
            await RecordAsync("increment", key, $"{seen}", () => counter.IncrementAsync(seen).WaitAsync(PacedTimeout));
        }

        Interlocked.Increment(ref successes[caller]);
    }
}
