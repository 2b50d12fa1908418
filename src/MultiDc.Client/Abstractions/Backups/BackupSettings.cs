namespace MultiDc;

/// <summary>The section <c>MultiDc:Backup</c>: the backups that silos make by themselves. Give all silos the same.</summary>
public sealed class BackupSettings
{
    /// <summary>
    /// A folder that all silos share, <c>s3://BUCKET/FOLDER</c> or <c>azure://ACCOUNT/CONTAINER/FOLDER</c>. Default: none, so this silo
    /// writes no backups.
    /// </summary>
    public string To { get; set => field = value ?? ""; } = "";

    /// <summary>The encryption key files. The first key encrypts new backups, and all keys are used to decrypt.</summary>
    public IList<string> KeyFiles { get; init; } = [];

    /// <summary><c>none</c> allows unencrypted backups. Default: <c>aes</c>.</summary>
    public string Encryption { get; set => field = string.IsNullOrEmpty(value) ? "aes" : value; } = "aes";

    /// <summary>
    /// A file with lines of <c>NAME=VALUE</c>. It is reloaded whenever a request is denied. Default: use the environment.
    /// </summary>
    public string CredentialsFile { get; set => field = value ?? ""; } = "";

    /// <summary>How often a full backup starts, such as <c>6h</c>. Default: <c>1d</c>.</summary>
    public string Every { get; set => field = string.IsNullOrEmpty(value) ? "1d" : value; } = "1d";

    /// <summary>
    /// The time of day in UTC from which <see cref="Every"/> counts, such as <c>02:00</c>. Default: from the previous full backup.
    /// </summary>
    public string At { get; set => field = value ?? ""; } = "";

    /// <summary>The retention period: you can restore to at least this far back. Default: <c>7d</c>.</summary>
    public string Keep { get; set => field = string.IsNullOrEmpty(value) ? "7d" : value; } = "7d";

    /// <summary>Whether the changes between full backups are also stored, for point-in-time restore. Default: true.</summary>
    public bool Continuous { get; set; } = true;

    /// <summary>How often a keyspace that changes gets a restore point, up to <c>5m</c>. Default: <c>10s</c>.</summary>
    public string PointEvery { get; set => field = string.IsNullOrEmpty(value) ? "10s" : value; } = "10s";

    /// <summary>How often the newest restore point of each keyspace is read back and verified. Default: <c>6h</c>.</summary>
    public string VerifyEvery { get; set => field = string.IsNullOrEmpty(value) ? "6h" : value; } = "6h";

    /// <summary>
    /// The maximum number of bytes to read per second, such as <c>20MB</c>. Changes do not count toward the limit. Default: no limit for
    /// full backups, and <c>20MB</c> for verification.
    /// </summary>
    public string MaxRate { get; set => field = value ?? ""; } = "";

    /// <summary>
    /// The keyspace of the lock that elects the silo that writes backups. Default: <c>default</c>. A system without that keyspace creates
    /// <c>backup-lock</c> instead.
    /// </summary>
    public string LockKeyspace { get; set => field = string.IsNullOrEmpty(value) ? "default" : value; } = "default";
}
