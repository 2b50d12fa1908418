using MultiDc.Server.Basics;
using MultiDc.Server.OrleansInternals;

namespace MultiDc.Server.Control;

/// <summary>
/// Fetches the silo metadata that Orleans has skipped, without which a silo's datacenter and release may be unknown. Orleans skips silos
/// whose heartbeats look old, which is all of them if this silo's clock is ahead, and waits for minutes after a failed request.
/// </summary>
internal sealed partial class MetadataFetcher(
    IClusterMembershipService membership, IMetadataSource source, TimeProvider time, ILogger<MetadataFetcher> logger) : IBackgroundJob
{
    // Orleans gets the first chance. The backoff is for silos that have no metadata at all.
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(5);

    private Dictionary<SiloAddress, Attempt> attempts = [];

    public TimeSpan? NextPause(Periods periods) => periods.LocalCheck;

    // Requests are not awaited, so that a silo that has crashed does not delay the others.
    public Task RunAsync(CancellationToken stoppingToken)
    {
        attempts = membership.CurrentSnapshot.Members.Values
            .Where(member => member.Status == SiloStatus.Active && source.IsMissing(member.SiloAddress))
            .ToDictionary(static member => member.SiloAddress, member => FetchIfDue(member.SiloAddress));
        return Task.CompletedTask;
    }

    public void LogFailure(Exception exception) => LogFailed(logger, exception);

    private Attempt FetchIfDue(SiloAddress silo)
    {
        if (!attempts.TryGetValue(silo, out var last))
        {
            return new(Task.CompletedTask, time.GetTimestamp(), FirstPause);
        }

        if (!last.Request.IsCompleted || time.GetElapsedTime(last.BeganAt) < last.Pause)
        {
            return last;
        }

        var pause = 2 * last.Pause;
        return new(FetchAsync(silo), time.GetTimestamp(), pause < LongestPause ? pause : LongestPause);
    }

    private async Task FetchAsync(SiloAddress silo)
    {
        try
        {
            await source.FetchAsync(silo);
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException or OperationCanceledException)
        {
            LogNoAnswer(logger, silo, exception);
        }
        catch (Exception exception)
        {
            LogFailure(exception);
        }
    }

    [LoggerMessage(1818, LogLevel.Debug, "Silo {Silo} did not return its metadata. The request will be retried")]
    private static partial void LogNoAnswer(ILogger logger, SiloAddress silo, Exception exception);

    [LoggerMessage(1819, LogLevel.Warning, "Cannot fetch the silo metadata that Orleans has skipped")]
    private static partial void LogFailed(ILogger logger, Exception exception);

    private sealed record Attempt(Task Request, long BeganAt, TimeSpan Pause);
}
