namespace MultiDc.Backup;

/// <summary>Why a backup cannot be created, read or restored.</summary>
public enum BackupError
{
    /// <summary>The folder has no such backup, the backup has no such keyspace, or a new name was given for several keyspaces.</summary>
    InvalidArgument,

    /// <summary>The system has refused, for example because a right is missing or a keyspace has keys.</summary>
    Rejected,

    /// <summary>The system did not answer in time, or is too busy. Try again.</summary>
    Unavailable,

    /// <summary>A write of a restore may have happened or not.</summary>
    UnknownOutcome,

    /// <summary>A file of the backup is missing or damaged.</summary>
    Damaged,

    /// <summary>The folder cannot be read or written, has other files or no backup, or another backup is being written to it.</summary>
    FolderUnusable,

    /// <summary>The client has thrown during a write of a restore, for example because it was disposed.</summary>
    Unexpected,
}

/// <summary>A backup cannot be created, read or restored. The message names the cause, and how to go on.</summary>
/// <param name="error">The kind of the cause.</param>
/// <param name="message">For people.</param>
/// <param name="innerException">The cause.</param>
public sealed class BackupException(BackupError error, string message, Exception? innerException = null)
    : Exception(message, innerException)
{
    /// <summary>The kind of the cause.</summary>
    public BackupError Error { get; } = error;

    /// <summary>If the keys of a backup were checked: for each damaged file, where it is damaged and which keys it has.</summary>
    public IReadOnlyList<string> Damage { get; init; } = [];

    internal bool IsOverload { get; init; }

    /// <summary>True if somebody else has ended a restore. The message then says what has become of its keyspace.</summary>
    internal bool IsOfEndedRestore { get; init; }
}

/// <summary>A cancellation whose message says how to go on.</summary>
internal sealed class InterruptedException(string message, Exception inner, CancellationToken token)
    : OperationCanceledException(message, inner, token);
