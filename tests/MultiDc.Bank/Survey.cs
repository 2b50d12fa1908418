using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime.Placement;

namespace MultiDc.Bank;

/// <summary>Carries out "host HOME SET" and "reach HOME SET...", which end when each counter of these sets has answered.</summary>
internal sealed class Survey(IServiceProvider services)
{
    private const int CountersOfSet = 16;
    private static readonly TimeSpan AttemptPeriod = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly IGrainFactory grains = services.GetRequiredService<IGrainFactory>();
    private volatile Exception? lastFailure;

    /// <summary>Activates new counters in this silo.</summary>
    public async Task<int> HostAsync(string home, string set)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, services.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        return await ReachAsync(home, [set]);
    }

    /// <summary>Returns how many of the counters run in this process.</summary>
    public async Task<int> ReachAsync(string home, string[] sets)
    {
        var answers = sets.SelectMany(set => Enumerable.Range(0, CountersOfSet).Select(number => $"{home}/{set}-{number}"))
            .ToDictionary(static key => key, static _ => new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously));
        using var patience = new CancellationTokenSource(Patience);
        while (answers.Where(static one => !one.Value.Task.IsCompleted).ToArray() is [var first, ..] missing)
        {
            var all = Task.WhenAll(missing.Select(one => CallAsync(one.Key, one.Value)));
            await Task.WhenAny(all, Task.Delay(AttemptPeriod));

            // Only one counter is retried until it answers, because the failures of all would overload a small machine.
            // A call to a lost silo hangs, so attempts overlap, like the requests of different users.
            while (!first.Value.Task.IsCompleted)
            {
                if (patience.IsCancellationRequested)
                {
                    throw new TimeoutException($"counter {first.Key} does not answer", lastFailure);
                }

                _ = CallAsync(first.Key, first.Value);
                await Task.WhenAny(first.Value.Task, Task.Delay(AttemptPeriod));
            }
        }

        var processes = await Task.WhenAll(answers.Values.Select(static answer => answer.Task));
        return processes.Count(static process => process == Environment.ProcessId);
    }

    private async Task CallAsync(string key, TaskCompletionSource<int> answer)
    {
        try
        {
            answer.TrySetResult(await grains.GetGrain<ICounterGrain>(key).GetProcessAsync());
        }
        catch (Exception exception)
        {
            lastFailure = exception;
        }
    }
}
