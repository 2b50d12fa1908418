using System.Diagnostics.Metrics;
using System.Threading.RateLimiting;

namespace MultiDc.Web.Console.Data;

/// <summary>Bounds what the visitors of one console can ask of the system.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "These limiters have no timers, and hold nothing.")]
internal sealed class DataLimits
{
    public const int MaxReads = 4;
    public const int MaxWaitingReads = 32;
    public const int MaxStreams = 32;

    // A stream keeps a request waiting at each shard. So one with more shards counts as several.
    private const int ShardsOfStream = 256;

    private readonly ConcurrencyLimiter reads = new(new() { PermitLimit = MaxReads, QueueLimit = MaxWaitingReads });
    private readonly ConcurrencyLimiter streams = new(new() { PermitLimit = MaxStreams });
    private readonly Counter<long> refused;

    public DataLimits(IMeterFactory? meters)
    {
        var meter = meters?.Create("MultiDc") ?? new Meter("MultiDc");
        refused = meter.CreateCounter<long>(
            "multidc.console.reads.refused", "{request}",
            "Reads and streams of the console's data browser that were rejected because of its limits.");
    }

    /// <summary>Waits for the turn of a read. Dispose of the result to end it.</summary>
    /// <exception cref="DataProblemException">Too many wait.</exception>
    public async Task<IDisposable> EnterReadAsync(CancellationToken cancellationToken) =>
        Require(await reads.AcquireAsync(1, cancellationToken), $"{MaxWaitingReads} reads wait at this console already");

    /// <summary>Takes the place of a stream. Dispose of the result to leave it.</summary>
    /// <exception cref="DataProblemException">There is none.</exception>
    public IDisposable EnterStream(int shardCount) => Require(
        streams.AttemptAcquire((shardCount + ShardsOfStream - 1) / ShardsOfStream),
        $"this console has room for {MaxStreams} streams of changes, each of {ShardsOfStream} shards, and they are taken");

    private RateLimitLease Require(RateLimitLease lease, string refusal)
    {
        if (lease.IsAcquired)
        {
            return lease;
        }

        refused.Add(1);
        throw DataProblemException.Busy(refusal);
    }
}
