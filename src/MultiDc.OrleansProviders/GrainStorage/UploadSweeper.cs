using Microsoft.Extensions.Logging;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Sweeps while the silo runs. The grain of a lost writer may never be called again.</summary>
internal sealed partial class UploadSweeper(StateUploads uploads, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    public void RunDuring(ISiloLifecycle lifecycle)
    {
        var stop = new CancellationTokenSource();
        lifecycle.Subscribe(
            nameof(UploadSweeper), ServiceLifecycleStage.Active,
            _ =>
            {
                RunAsync(stop.Token).Ignore();
                return Task.CompletedTask;
            },
            _ => stop.CancelAsync());
    }

    private async Task RunAsync(CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(Period, time, stop).ConfigureAwait(false);
            try
            {
                await uploads.SweepAsync(stop).ConfigureAwait(false);
            }
            catch (Exception exception) when (!stop.IsCancellationRequested && exception is not ObjectDisposedException)
            {
                LogFailed(logger, exception.Message);
            }
        }
    }

    [LoggerMessage(6332, LogLevel.Information, "The sweep for unused parts of grain state is repeated in a minute: {Reason}")]
    private static partial void LogFailed(ILogger logger, string reason);
}
