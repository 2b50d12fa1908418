using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Control;

/// <summary>
/// Gives the log entries and the watch history of each replica an end, because they hold values that have been deleted since. It notes
/// where a log ends, and removes everything up to there one period later. Each replica does that alone, so a silent group stays silent,
/// and nothing is written for a log that does not grow. The results that sessions keep for retries end with their entries.
/// </summary>
internal sealed partial class LogPurge(
    LocalReplicas locals, ReplicaRecords records, IReplicaStore store, RingView ring, Periods periods, TimeProvider time,
    ILogger<LogPurge> logger) : IBackgroundJob
{
    // A leader of release 0.6.0 would not tell the client of a closed session to open another one.
    private const int ProtocolWithClosedSessions = 7;

    private Backoff pauses = new(periods.FirstPurgeCheck, periods.LongestPurgeCheck);

    public TimeSpan? NextPause(Periods periods) => pauses.Next();

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        var purged = new List<(ReplicaAddress Replica, PurgeMark Mark)>();
        foreach (var (replica, pump) in locals.Pumps)
        {
            if (await PurgeIfDueAsync(replica, pump).WaitAsync(stoppingToken) is { } next)
            {
                purged.Add((replica, next));
            }
        }

        if (purged.Count == 0)
        {
            return;
        }

        // The marks come last, so that a purge is repeated if a restart interrupts it.
        await store.PurgeLogsAsync(stoppingToken);
        foreach (var (replica, mark) in purged)
        {
            await records.SetPurgeMarkAsync(replica, mark);
        }
    }

    [LoggerMessage(1940, LogLevel.Warning, "Cannot purge old log entries, so deleted data stays in them until the next attempt")]
    public partial void LogFailure(Exception exception);

    /// <returns>The replica's next mark if its log was purged, otherwise null.</returns>
    private async Task<PurgeMark?> PurgeIfDueAsync(ReplicaAddress replica, ReplicaPump pump)
    {
        var mark = await records.GetPurgeMarkAsync(replica);
        var last = pump.Status.Last;
        var now = time.GetUtcNow();
        pump.DropAbandonedSnapshot();
        if (ring.Ring.Members.Any() && ring.Ring.Members.All(static silo => silo.Protocol >= ProtocolWithClosedSessions))
        {
            await pump.CloseSessionsAsync(mark.Purged);
        }

        // After a restart, the replica may have fetched these changes again from another one.
        pump.History.EvictUpTo(new(mark.Purged.Value));
        if (mark.Noted <= mark.Purged)
        {
            if (last > mark.Purged)
            {
                await records.SetPurgeMarkAsync(replica, new(mark.Purged, last, now));
            }

            return null;
        }

        // A leader may have replaced the noted entries by fewer.
        var upTo = mark.Noted < last ? mark.Noted : last;
        return mark.IsDue(now, periods.LogPurging) && await pump.PurgeAsync(upTo) ? new PurgeMark(upTo, last, now) : null;
    }
}
