namespace MultiDc.Bank;

/// <summary>Carries out "reach HOME SET...", which ends when each counter of these sets has answered.</summary>
internal sealed class Survey(IGrainFactory grains)
{
    private const int CountersOfSet = 16;
    private const int MaxAttempts = 100;
    private const int QuickAttempts = 30;
    private static readonly TimeSpan QuickPeriod = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan SlowPeriod = TimeSpan.FromSeconds(3);

    /// <summary>Returns how many of the counters run in this process.</summary>
    public async Task<int> ReachAsync(string home, string[] sets)
    {
        var keys = sets.SelectMany(set => Enumerable.Range(0, CountersOfSet).Select(number => $"{home}/{set}-{number}"));
        var processes = await Task.WhenAll(keys.Select(FindProcessAsync));
        return processes.Count(static process => process == Environment.ProcessId);
    }

    // A call to a lost silo hangs, so attempts overlap, like the requests of different users.
    private async Task<int> FindProcessAsync(string key)
    {
        var answer = new TaskCompletionSource<int>();
        Exception? failure = null;
        for (var attempt = 0; attempt < MaxAttempts && !answer.Task.IsCompleted; attempt++)
        {
            _ = CallAsync();
            await Task.WhenAny(answer.Task, Task.Delay(attempt < QuickAttempts ? QuickPeriod : SlowPeriod));
        }

        return answer.Task.IsCompleted ? await answer.Task : throw new TimeoutException($"counter {key} does not answer", failure);

        async Task CallAsync()
        {
            try
            {
                answer.TrySetResult(await grains.GetGrain<ICounterGrain>(key).GetProcessAsync());
            }
            catch (Exception exception)
            {
                failure = exception;
            }
        }
    }
}
