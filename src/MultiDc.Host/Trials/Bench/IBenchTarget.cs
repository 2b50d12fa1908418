namespace MultiDc.Trials.Bench;

/// <summary>The system that a benchmark measures. Safe for concurrent use.</summary>
internal interface IBenchTarget
{
    /// <summary>Its name in the report.</summary>
    string Name { get; }

    /// <summary>Sets a key. Returns when the write is durable in a majority.</summary>
    /// <param name="client">The number of the logical client, from 0.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    ValueTask<OperationOutcome> PutAsync(int client, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken);

    /// <summary>Reads a key, linearizably.</summary>
    /// <param name="client">The number of the logical client.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    ValueTask<OperationOutcome> GetAsync(int client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken);

    /// <summary>Reads the next keys after a key, in key order. Each key is read linearizably.</summary>
    /// <param name="client">The number of the logical client.</param>
    /// <param name="after">The key. Like all keys of a benchmark, it begins with <see cref="BenchData.Prefix"/>.</param>
    /// <param name="limit">The maximum number of keys.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    ValueTask<OperationOutcome> ScanAsync(int client, ReadOnlyMemory<byte> after, int limit, CancellationToken cancellationToken);

    /// <summary>Calls a server that does nothing. No other operation can be faster with this client.</summary>
    /// <param name="client">The number of the logical client.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    ValueTask<OperationOutcome> PingAsync(int client, CancellationToken cancellationToken);

    /// <summary>The resources that the servers have used so far. Servers that do not answer are missing.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    Task<IReadOnlyList<ServerUsage>> GetUsageAsync(CancellationToken cancellationToken);
}

/// <summary>The outcome of an operation.</summary>
/// <param name="Failure">The kind of failure. Null if the operation succeeded.</param>
/// <param name="Refusal">The rejection. Null if there was none, or if it is not known.</param>
internal readonly record struct OperationOutcome(string? Failure, Rejected? Refusal = null)
{
    public static readonly OperationOutcome Done;

    /// <summary>A key that should have been loaded is absent, so the benchmark does not measure what it should.</summary>
    public static readonly OperationOutcome Absent = new("absent");

    /// <summary>The operation may have happened.</summary>
    public static readonly OperationOutcome Unknown = new("unknown");
}

/// <summary>The resources that a server process has used since it started. Null: it does not report them.</summary>
internal sealed record ServerUsage(string Process, TimeSpan ProcessorTime, long? AllocatedBytes, long? DiskBytes, long? Flushes);
