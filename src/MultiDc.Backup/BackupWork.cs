using MultiDc.Client;

namespace MultiDc.Backup;

/// <summary>What all keyspaces of a backup or restore share.</summary>
/// <param name="Client">The system.</param>
/// <param name="Folder">The folder of the backup.</param>
/// <param name="Timeout">How long a request may take.</param>
/// <param name="Rate">Limits how fast keys are read or written.</param>
/// <param name="Progress">Tells how far the work is.</param>
/// <param name="Time">The clock.</param>
/// <param name="Words">How messages name what the caller can do.</param>
internal sealed record BackupWork(
    IMultiDcClient Client, BackupFolder Folder, TimeSpan Timeout, RateLimit Rate, Reporter Progress, TimeProvider Time, CallerWords Words);
