namespace MultiDc.Backup;

/// <summary>
/// Recognizes the keys of Orleans streams. A stream's cursors, its producers' outboxes and its consumers' states are in different shards,
/// and fit together only if they are restored to the same moment.
/// </summary>
internal static class StreamEntries
{
    public const string Advice = "See \"Restore an application that uses streams\" in docs/operate/backup.md";

    public static bool Contains(in BackupEntry entry) => entry.Key.Span.IndexOf("/streams/"u8) > 0 && OrleansKey.Of(entry).IsOfStreams;

    /// <summary>The warning for a keyspace that has streams. Null if all its shards are of one moment.</summary>
    public static string? FindWarning(BackupManifest manifest, KeyspaceBackup keyspace)
    {
        // Salvaged stores have no moment at all.
        var isCut = keyspace is { Settings.HasTransactions: true, IsStaggered: false } && manifest.From != DateTimeOffset.UnixEpoch;
        if (manifest.IsExact || keyspace.IsOneMoment || isCut || keyspace.Revisions.Shards.Count() == 1)
        {
            return null;
        }

        return $"{keyspace.Settings.Name}: warning: this keyspace has streams, but its shards were not backed up at the same moment. "
            + $"Consumers can skip events that were under way then, or count them twice, and are not told. {Advice}";
    }
}
