using Microsoft.Extensions.Hosting;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Control;

/// <summary>Work that a silo repeats while it runs.</summary>
internal interface IBackgroundJob
{
    /// <summary>The pause before the next run. It is asked before each run, also before the first. Null: the job is done.</summary>
    TimeSpan? NextPause(Periods periods);

    /// <summary>Runs once. If it throws, it runs again after the next pause.</summary>
    Task RunAsync(CancellationToken stoppingToken);

    /// <summary>Logs why a run has failed.</summary>
    void LogFailure(Exception exception);
}

/// <summary>Runs each job in a loop of its own, so that a job that waits for the ring holds up no other.</summary>
internal sealed class BackgroundJobs(IEnumerable<IBackgroundJob> jobs, Periods periods, TimeProvider time) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(jobs.Select(job => RepeatAsync(job, stoppingToken)));

    private async Task RepeatAsync(IBackgroundJob job, CancellationToken stoppingToken)
    {
        while (job.NextPause(periods) is { } pause)
        {
            await Task.Delay(pause, time, stoppingToken);
            try
            {
                await job.RunAsync(stoppingToken);
            }
            catch (Exception exception)
            {
                // What fails while the silo stops is no fault.
                stoppingToken.ThrowIfCancellationRequested();
                job.LogFailure(exception);
            }
        }
    }
}
