namespace MultiDc.Backup;

/// <summary>Passes progress and notices on to the caller, and keeps the notices for the result. One step uses it at a time.</summary>
internal sealed class Reporter(IProgress<BackupProgress>? progress, Action<string>? onNotice, TimeProvider time)
{
    private const int MaxNotices = 10_000;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);

    private readonly List<string> notices = [];
    private BackupProgress? last;
    private long reportedAt;

    public IReadOnlyList<string> Notices => notices;

    public void Report(BackupStep step, string keyspace, long keys, long bytes, long sameKeys = 0)
    {
        if (progress is not null && (last?.Step != step || last.Keyspace != keyspace || time.GetElapsedTime(reportedAt) >= Period))
        {
            (last, reportedAt) = (new(step, keyspace, keys, bytes) { SameKeys = sameKeys }, time.GetTimestamp());
            progress.Report(last);
        }
    }

    public void Notice(string text)
    {
        // Reads and batches that are repeated say so from their own threads.
        lock (notices)
        {
            // A silo has one reporter for as long as it writes backups.
            if (notices.Count < MaxNotices)
            {
                notices.Add(text);
            }

            onNotice?.Invoke(text);
        }
    }
}
