using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>What the streams, producers and consumers of one provider share in a process.</summary>
internal sealed class ProviderContext(string name, MultiDcStreamOptions options, StreamMetrics metrics, ILogger logger)
{
    private readonly DateTimeOffset startedOn = options.Time.GetUtcNow();
    private readonly long startedAt = options.Time.GetTimestamp();
    private readonly Lock reading = new();
    private TimeSpan lowestOffset;
    private int activeStreams;

    public string Name => name;

    public MultiDcStreamOptions Options => options;

    public TimeProvider Time => options.Time;

    public StreamMetrics Metrics => metrics;

    public ILogger Logger => logger;

    public KeyValuePair<string, object?> Tag => new("provider", name);

    /// <summary>Events that producers have yet to hand over to their streams.</summary>
    public ByteBudget Outgoing { get; } = new("outgoing", options.BufferBytes);

    /// <summary>Events and other requests that streams have yet to commit.</summary>
    public ByteBudget Incoming { get; } = new("incoming", options.BufferBytes);

    /// <summary>Events that were read from the store for subscribers that are behind.</summary>
    public PageCache Replayed { get; } = new(new("replayed", options.BufferBytes));

    /// <summary>Replayed events that subscribers are working on. While it is full, replays continue with small deliveries.</summary>
    public ByteBudget Delivering { get; } = new("delivering", options.BufferBytes);

    public ConcurrentDictionary<StreamLoop, StreamLag> Lags { get; } = new();

    public long StreamsWithAbsentSubscribers { get; set; }

    public bool IsCrowded => Volatile.Read(ref activeStreams) > options.CrowdedStreams;

    /// <summary>The current time for a stream that has been active for the given duration.</summary>
    public Moment NowAfter(TimeSpan elapsed)
    {
        lock (reading)
        {
            var now = Time.GetUtcNow();
            var offset = now - startedOn - Time.GetElapsedTime(startedAt);
            if (offset < lowestOffset)
            {
                lowestOffset = offset;
            }

            return new(elapsed, now.ToUnixTimeMilliseconds(), offset - lowestOffset);
        }
    }

    public void CountActiveStreams(int change)
    {
        Interlocked.Add(ref activeStreams, change);
        metrics.Active.Add(change, Tag);
    }
}
