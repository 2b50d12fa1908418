using System.Collections.Concurrent;
using MultiDc.EndToEnd.Application;
using MultiDc.EndToEnd.Tests.Sizes;

namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>Runs every workload in every datacenter, until it is checked or disposed of.</summary>
internal sealed class ApplicationLoad : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    // A split cannot finish while clients write faster than their changes are copied.
    private static readonly TimeSpan LargePause = TimeSpan.FromSeconds(3);

    private readonly SizedSystem system;
    private readonly TimeProvider time;
    private readonly CancellationTokenSource stopping = new();
    private readonly List<IWorkload> workloads = [];
    private readonly List<Task> running = [];

    public ApplicationLoad(SizedSystem system, IEnumerable<ApplicationProcess> applications, TimeProvider time)
    {
        this.system = system;
        this.time = time;
        var turns = new ConcurrentQueue<Turn>();
        foreach (var application in applications)
        {
            Start(new SessionWorkload(application), Pause);
            Start(new GrainWorkload(application, "journals/small", grains: 8), Pause);
            Start(new GrainWorkload(application, "journals/large", grains: 2), LargePause);
            Start(new GrainWorkload(application, "alarms/all", grains: 8), 5 * Pause);
            Start(new TurnWorkload(application, system.Client, turns), 5 * Pause);
        }
    }

    /// <summary>The acknowledged writes so far, by kind.</summary>
    public string Summary => string.Join(", ", workloads.GroupBy(static workload => workload.Name)
        .Select(static kind => $"{kind.Key} {kind.Sum(static workload => workload.Acknowledged)}"));

    /// <summary>Waits until each workload of a running application has made more acknowledged writes.</summary>
    public async Task UntilAllProgressAsync()
    {
        var before = workloads.Where(static workload => workload.Application.IsServing)
            .ToDictionary(static workload => workload, static workload => workload.Acknowledged);
        await Until.SeenAsync("all workloads progress", ListStalledAsync, static stalled => stalled.Length == 0);
        system.Tell($"acknowledged: {Summary}");

        async Task<string> ListStalledAsync()
        {
            // A workload ends early only by an exception.
            await Task.WhenAll(running.Where(static task => task.IsCompleted));
            return string.Join(", ", before.Where(static pair => pair.Key.Acknowledged < pair.Value + 2)
                .Select(static pair => $"{pair.Key.Name} in {pair.Key.Application.Datacenter}"));
        }
    }

    /// <summary>Stops writing, and reads each datacenter's writes in another one.</summary>
    public async Task StopAndRequireAllAsync(Func<ApplicationProcess, ApplicationProcess> readerFor)
    {
        await StopAsync();
        await Task.WhenAll(workloads.Select(workload => workload.RequireAllAsync(readerFor(workload.Application))));
        system.Tell($"read back: {Summary}");
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        stopping.Dispose();
    }

    private async Task StopAsync()
    {
        await stopping.CancelAsync();
        await Task.WhenAll(running);
    }

    private void Start(IWorkload workload, TimeSpan pause)
    {
        workloads.Add(workload);
        running.Add(RunAsync(workload, pause));
    }

    private async Task RunAsync(IWorkload workload, TimeSpan pause)
    {
        while (!stopping.IsCancellationRequested)
        {
            var startedAt = time.GetTimestamp();
            await workload.WriteAsync();

            // The slower the machine, the lighter the load.
            await Task.Delay(pause + time.GetElapsedTime(startedAt), time, stopping.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
