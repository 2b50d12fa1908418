using MultiDc.Client;

namespace MultiDc.Backup;

/// <summary>What is needed to read or write a system.</summary>
/// <param name="Client">The system.</param>
/// <param name="Timeout">How long a request may take.</param>
/// <param name="Rate">Limits how fast keys are read or written.</param>
/// <param name="Progress">Tells how far the work is.</param>
/// <param name="Time">The clock.</param>
/// <param name="Words">How messages name what the caller can do.</param>
internal record SystemWork(
    IMultiDcClient Client, TimeSpan Timeout, RateLimit Rate, Reporter Progress, TimeProvider Time, CallerWords Words);

/// <summary>What all keyspaces of a backup or restore in a folder share.</summary>
internal sealed record BackupWork(
    IMultiDcClient Client, BackupFolder Folder, TimeSpan Timeout, RateLimit Rate, Reporter Progress, TimeProvider Time, CallerWords Words)
    : SystemWork(Client, Timeout, Rate, Progress, Time, Words);
