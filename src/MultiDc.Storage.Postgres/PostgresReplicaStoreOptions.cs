using Npgsql;

namespace MultiDc.Storage.Postgres;

/// <summary>How to open a <see cref="PostgresReplicaStore"/>.</summary>
public sealed record PostgresReplicaStoreOptions
{
    /// <summary>
    /// The Npgsql connection string of the database that all silos of the datacenter share. Never printed, because it can contain a
    /// password. Unless it sets <c>SSL Mode</c>, a server on another machine gets <c>VerifyFull</c>. Required.
    /// </summary>
    public required string ConnectionString { get; init; }

    /// <summary>The system to which the store belongs. The database of another cluster is refused. Required.</summary>
    public required string ClusterId { get; init; }

    /// <summary>How many writes can wait for the committer. Further callers wait in turn until there is room. Default 8,192.</summary>
    public int MaxQueuedWrites { get; init; } = 8192;

    /// <summary>The size, in bytes, at which a statement takes no further write. Default 8 MiB.</summary>
    public long MaxBatchBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// The size of the applied rows of a replica, in bytes, at which the store begins to write them to the database. Default 4 MiB.
    /// </summary>
    public int MaxUnflushedBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// The same for all replicas together. At half of it, the store begins to write the rows of all. At all of it, applying waits for the
    /// database. Default: a 16th of the heap's limit, at most 256 MiB.
    /// </summary>
    public long MaxUnflushedBytesOfAll { get; init; } = ProcessLimits.PartOfHeap(16, mostMiB: 256);

    /// <summary>
    /// Memory for the log entries that all openings read, in bytes. Beyond it, an opening compacts what is applied. Default: a sixth of the
    /// heap's limit.
    /// </summary>
    public long MaxRecoveredBytes { get; init; } = ProcessLimits.HeapBytes / 6;

    /// <summary>How many views can read at the same time. Each needs its own connection, and further ones wait. Default 24.</summary>
    public int MaxOpenViews { get; init; } = 24;

    /// <summary>How long a statement can take. After that its connection counts as lost. Default 30 s.</summary>
    public TimeSpan StatementTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a connection attempt can take. Default 15 s.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Called before each statement of the committer, with the number of its writes. Tests block it or let it fail.</summary>
    internal Action<int>? BeforeCommit { get; init; }

    /// <summary>Throws <see cref="ArgumentException"/> for the first invalid value.</summary>
    public void Validate()
    {
        Check(!string.IsNullOrWhiteSpace(ConnectionString), nameof(ConnectionString), "names a database");
        Check(CanRead(ConnectionString), nameof(ConnectionString), "is readable: keyword=value pairs of Npgsql, with a Host");
        Check(!string.IsNullOrWhiteSpace(ClusterId) && ClusterId.Length <= 256, nameof(ClusterId), "has 1 to 256 characters");
        Check(MaxQueuedWrites >= 1, nameof(MaxQueuedWrites), "is at least 1");
        Check(MaxBatchBytes >= 1, nameof(MaxBatchBytes), "is at least 1");
        Check(MaxUnflushedBytes >= 1, nameof(MaxUnflushedBytes), "is at least 1");
        Check(MaxUnflushedBytesOfAll >= 1, nameof(MaxUnflushedBytesOfAll), "is at least 1");
        Check(MaxRecoveredBytes >= 0, nameof(MaxRecoveredBytes), "is not negative");
        Check(MaxOpenViews is >= 1 and <= 1000, nameof(MaxOpenViews), "is 1 to 1000");
        Check(StatementTimeout >= TimeSpan.FromSeconds(1), nameof(StatementTimeout), "is at least 1 s");
        Check(ConnectTimeout >= TimeSpan.FromSeconds(1), nameof(ConnectTimeout), "is at least 1 s");
    }

    private static bool CanRead(string connectionString)
    {
        try
        {
            return !string.IsNullOrEmpty(new NpgsqlConnectionStringBuilder(connectionString).Host);
        }
        catch (ArgumentException)
        {
            // The exception is dropped, because its message can contain a part of the string, and so a password.
            return false;
        }
    }

    private static void Check(bool valid, string property, string rule)
    {
        if (!valid)
        {
            throw new ArgumentException($"{nameof(PostgresReplicaStoreOptions)}.{property} must be such that it {rule}.", property);
        }
    }
}
