using MultiDc.Server.Basics;
using MultiDc.Storage;

namespace MultiDc.Server.Control;

/// <summary>Lets the store remove deleted and replaced rows from its files, once in each period.</summary>
internal sealed partial class StorePurge(IReplicaStore store, Periods periods, TimeProvider time, ILogger<StorePurge> logger)
    : IBackgroundJob
{
    private const string Record = "purged";

    private Backoff pauses = new(periods.FirstPurgeCheck, periods.LongestPurgeCheck);

    public TimeSpan? NextPause(Periods periods) => pauses.Next();

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        var now = time.GetUtcNow();
        if (await store.GetRecordAsync(Record, stoppingToken) is not { } bytes || PurgeMark.Decode(bytes.Span) is not { } mark)
        {
            // Silos that were started together should not rewrite their files at the same time.
            await SaveAsync(now - (periods.StorePurging * Random.Shared.NextDouble() / 2), stoppingToken);
        }
        else if (mark.IsDue(now, periods.StorePurging))
        {
            var startedAt = time.GetTimestamp();
            await store.PurgeAsync(stoppingToken);
            await SaveAsync(now, stoppingToken);
            LogPurged(now, time.GetElapsedTime(startedAt));
        }
    }

    [LoggerMessage(1941, LogLevel.Warning, "Cannot purge the store's files, so deleted data stays in them until the next attempt")]
    public partial void LogFailure(Exception exception);

    [LoggerMessage(1942, LogLevel.Information, "The store has purged the rows that were deleted before {Time:u}, which took {Duration}")]
    private partial void LogPurged(DateTimeOffset time, TimeSpan duration);

    private ValueTask SaveAsync(DateTimeOffset at, CancellationToken stoppingToken) =>
        store.PutRecordAsync(Record, new PurgeMark(default, default, at).Encode(), stoppingToken);
}
