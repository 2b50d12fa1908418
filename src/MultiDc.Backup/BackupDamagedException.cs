namespace MultiDc.Backup;

/// <summary>A file of a backup is missing, damaged or no such file. The message names the place.</summary>
internal sealed class BackupDamagedException(string message) : Exception(message);
