using System.Text;

namespace MultiDc.Backup;

/// <summary>
/// Recognizes the keys of Orleans streams. A stream's cursors, its producers' outboxes and its consumers' states are in different shards,
/// and fit together only if they are restored to the same moment.
/// </summary>
/// <remarks>The shapes are a stored format: see StreamKeys of MultiDc.OrleansStreams.</remarks>
internal static class StreamEntries
{
    public const string Advice = "See \"Restore an application that uses streams\" in docs/operate/backup.md";

    /// <summary>The value's header distinguishes them from application keys with similar names, so a deletion is never one.</summary>
    public static bool Contains(in BackupEntry entry) =>
        entry.Value is { } value && value.Span.StartsWith("1:{"u8) && entry.Key.Span.IndexOf("/streams/"u8) > 0
        && Encoding.UTF8.GetString(entry.Key.Span).Split('/')
            is [_, "streams", "heads" or "events" or "due" or "outbox" or "parked", _, ..];

    /// <summary>The warning for a keyspace that has streams. Null if all its shards are of one moment.</summary>
    public static string? FindWarning(BackupManifest manifest, KeyspaceBackup keyspace)
    {
        // Salvaged stores have no moment at all.
        var isCut = keyspace is { Settings.HasTransactions: true, IsStaggered: false } && manifest.From != DateTimeOffset.UnixEpoch;
        if (manifest.IsExact || isCut || keyspace.Revisions.Shards.Count() == 1)
        {
            return null;
        }

        return $"{keyspace.Settings.Name}: warning: this keyspace has streams, but its shards were not backed up at the same moment. "
            + $"Consumers can skip events that were under way then, or count them twice, and are not told. {Advice}";
    }
}
