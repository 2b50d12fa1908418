namespace MultiDc.Backup;

/// <summary>A complete backup.</summary>
/// <param name="Id">Its name in the folder, such as <c>2026-12-22T14-02-03Z</c>.</param>
/// <param name="ClusterId">The system that was backed up.</param>
/// <param name="Keyspaces">The names of its keyspaces.</param>
/// <param name="Keys">The number of its keys.</param>
/// <param name="Bytes">The size of its files, including those that it shares with other backups.</param>
/// <param name="From">It has all writes that were acknowledged before this. The year 1970: it was salvaged, and nobody knows.</param>
/// <param name="To">It has no write that began after this.</param>
/// <param name="IsExact">
/// True if all keys are as they were at one moment. Unless it was salvaged, that always holds among the keyspaces with transactions.
/// </param>
public sealed record BackupInfo(
    string Id, string ClusterId, IReadOnlyList<string> Keyspaces, long Keys, long Bytes, DateTimeOffset From, DateTimeOffset To,
    bool IsExact);

/// <summary>A backup that was created.</summary>
/// <param name="Backup">The backup.</param>
/// <param name="AddedBytes">How many bytes the folder did not have before.</param>
/// <param name="Elapsed">How long this call took to copy the keys.</param>
/// <param name="Notices">What an operator should read, such as what the backup is without.</param>
public sealed record CreatedBackup(BackupInfo Backup, long AddedBytes, TimeSpan Elapsed, IReadOnlyList<string> Notices);

/// <summary>A backup that was restored.</summary>
/// <param name="Backup">The backup.</param>
/// <param name="Keyspaces">The keyspaces that were restored.</param>
/// <param name="Notices">What an operator should read, such as settings and roles that were not restored.</param>
public sealed record RestoredBackup(BackupInfo Backup, IReadOnlyList<RestoredKeyspace> Keyspaces, IReadOnlyList<string> Notices);

/// <summary>A keyspace that was restored.</summary>
/// <param name="NameInBackup">Its name in the backup.</param>
/// <param name="Name">Its name now.</param>
/// <param name="Written">The number of keys that were written.</param>
/// <param name="Same">The number of keys that had the right value already.</param>
/// <param name="Deleted">The number of keys that the backup does not have.</param>
/// <param name="Expired">The number of keys that were left out because their time to live is over.</param>
public sealed record RestoredKeyspace(string NameInBackup, string Name, long Written, long Same, long Deleted, long Expired);
