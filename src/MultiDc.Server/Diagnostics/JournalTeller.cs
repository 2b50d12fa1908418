using System.Collections.Immutable;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Diagnostics;

/// <summary>Answers the collectors of consoles. While one wants sizes, the silo's leaders count their bytes, one at a time.</summary>
internal sealed partial class JournalTeller(SiloJournal journal, LocalReplicas locals, TimeProvider time, ILogger<JournalTeller> logger)
{
    // About the time until the next question. So the counting stops when nobody looks any more.
    private static readonly TimeSpan CountingTime = TimeSpan.FromSeconds(2);

    private int isCounting;

    public SiloHistory Tell(ImmutableArray<HistoryMark> marks, bool wantsSizes)
    {
        if (wantsSizes && Interlocked.Exchange(ref isCounting, 1) == 0)
        {
            _ = Task.Run(CountAsync);
        }

        return journal.Since(marks);
    }

    private async Task CountAsync()
    {
        try
        {
            var startedAt = time.GetTimestamp();
            foreach (var replica in locals.All.TakeWhile(_ => time.GetElapsedTime(startedAt) < CountingTime))
            {
                await locals.CountBytesAsync(replica);
            }
        }
        catch (Exception exception)
        {
            LogNotCounted(logger, exception.Message);
        }
        finally
        {
            Volatile.Write(ref isCounting, 0);
        }
    }

    [LoggerMessage(1503, LogLevel.Debug, "Cannot count the bytes of a shard: {Reason}")]
    private static partial void LogNotCounted(ILogger logger, string reason);
}
