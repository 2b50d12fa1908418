namespace MultiDc.Backup;

/// <summary>How a backup is created. <see cref="RestoreOptions"/> has more.</summary>
public record BackupOptions
{
    /// <summary>The names of the keyspaces: at least one. Null: all.</summary>
    public IReadOnlyCollection<string>? Keyspaces
    {
        get;
        init => field = value is { Count: 0 } ? throw new ArgumentException("Name a keyspace, or null for all.", nameof(Keyspaces)) : value;
    }

    /// <summary>How many bytes of keys and values to read or write per second. Null: no limit.</summary>
    public long? MaxBytesPerSecond
    {
        get;
        init => field = value is null or > 0 ? value
            : throw new ArgumentOutOfRangeException(nameof(MaxBytesPerSecond), value, "It must be positive.");
    }

    /// <summary>How long each request to the system may take, up to a day. The whole work has no limit. Default: 30 seconds.</summary>
    public TimeSpan RequestTimeout
    {
        get;
        init => field = value > TimeSpan.Zero && value <= TimeSpan.FromDays(1) ? value
            : throw new ArgumentOutOfRangeException(nameof(RequestTimeout), value, "It must be positive, and at most a day.");
    } = TimeSpan.FromSeconds(30);

    /// <summary>Is told how far the work is.</summary>
    public IProgress<BackupProgress>? Progress { get; init; }

    /// <summary>Is called at once with each sentence that an operator should read. The result has them too.</summary>
    public Action<string>? OnNotice { get; init; }
}

/// <summary>How a backup is restored.</summary>
public sealed record RestoreOptions : BackupOptions
{
    /// <summary>The backup. Null: the newest, which is refused if a keyspace has an unfinished restore of another backup.</summary>
    public string? BackupId { get; init; }

    /// <summary>
    /// The <c>ClusterId</c> that the backup must have. The backup of another system changes live keys or permissions only if this
    /// is set, even if both systems have the same <c>ClusterId</c>.
    /// </summary>
    public string? FromSystem { get; init; }

    /// <summary>Another name for the keyspace, if only one is restored.</summary>
    public string? NewName { get; init; }

    /// <summary>True if keyspaces may have keys. They get the values of the backup, and lose all other keys for good.</summary>
    public bool Overwrite { get; init; }

    /// <summary>True keeps a keyspace whose revisions are smaller than those of the backup. Fencing tokens then go back.</summary>
    public bool AllowLowerRevisions { get; init; }

    /// <summary>
    /// A folder in which the restore notes how far it is. After an interruption, the same call then goes on without
    /// <see cref="Overwrite"/>. Null: nothing is noted.
    /// </summary>
    public string? CheckpointFolder { get; init; }

    /// <summary>Is called with each keyspace as soon as it is restored. So the caller knows these if a later one fails.</summary>
    public Action<RestoredKeyspace>? OnRestored { get; init; }

    /// <summary>True if a command has set <see cref="BackupId"/> itself, for a user who asked for a time or for the newest.</summary>
    internal bool IsBackupIdImplied { get; init; }
}
