namespace MultiDc;

/// <summary>
/// Keeps the record by which the package MultiDc.Backup tells a system from a copy of its disks. The record is replicated with the ring, so
/// it is in no keyspace and in no backup.
/// </summary>
internal interface IBackupIdentityStore
{
    /// <summary>Reads the record linearizably. Null if none has been written yet.</summary>
    /// <exception cref="IOException">The ring is unavailable.</exception>
    Task<string?> ReadAsync();

    /// <summary>Replaces the record if it has the expected value. False if it has another value, or if the outcome is unknown.</summary>
    Task<bool> TryReplaceAsync(string? expected, string value);
}
