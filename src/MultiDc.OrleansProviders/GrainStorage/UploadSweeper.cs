using Microsoft.Extensions.Logging;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Sweeps while the silo runs. The grain of a lost writer may never be called again.</summary>
internal sealed partial class UploadSweeper(StateUploads uploads, OrphanedParts orphans, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan UploadsPeriod = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan OrphansPeriod = TimeSpan.FromMinutes(10);

    public void RunDuring(ISiloLifecycle lifecycle)
    {
        var stop = new CancellationTokenSource();
        lifecycle.Subscribe(
            nameof(UploadSweeper), ServiceLifecycleStage.Active,
            _ =>
            {
                RunAsync(uploads.SweepAsync, UploadsPeriod, stop.Token).Ignore();
                RunAsync(orphans.SweepAsync, OrphansPeriod, stop.Token).Ignore();
                return Task.CompletedTask;
            },
            _ => stop.CancelAsync());
    }

    private async Task RunAsync(Func<CancellationToken, Task> sweep, TimeSpan period, CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(period, time, stop).ConfigureAwait(false);
            try
            {
                await sweep(stop).ConfigureAwait(false);
            }
            catch (Exception exception) when (!stop.IsCancellationRequested && exception is not ObjectDisposedException)
            {
                LogFailed(logger, exception.Message);
            }
        }
    }

    [LoggerMessage(6332, LogLevel.Information, "The sweep for unused parts of grain state is repeated later: {Reason}")]
    private static partial void LogFailed(ILogger logger, string reason);
}
