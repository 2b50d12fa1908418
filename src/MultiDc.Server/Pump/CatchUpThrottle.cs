using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>
/// Admits the writes of a shard at a rate, in the order of their first attempts. A write that is too early keeps its place in the line,
/// and is told when to come back. So it waits in its client, where it takes no memory of the silo and outlasts the time limit of an
/// attempt. Any thread may call it.
/// </summary>
internal sealed class CatchUpThrottle(TimeProvider time, ReplicaMetrics metrics)
{
    // Clients wait for 10 s by default.
    private const double LongestLineSeconds = 8;
    private const double SavedSeconds = 0.25;
    private const double LongestRetrySeconds = 1;
    private static readonly TimeSpan KeptFor = TimeSpan.FromSeconds(5);

    private readonly Lock gate = new();
    private readonly Dictionary<(SessionId, SessionSequence), (double Position, long AskedAt)> places = [];
    private volatile bool isOn;
    private double rate;
    private int maxPlaces;
    private long countedAt;
    private long? refusedAt;

    // In bytes: how far the line has moved, and where it ends.
    private double front;
    private double end;

    public bool IsOn => isOn;

    /// <summary>The rate, if it has delayed a write lately.</summary>
    public long? SlowedTo
    {
        get
        {
            lock (gate)
            {
                return refusedAt is { } at && time.GetElapsedTime(at) < KeptFor ? (long)rate : null;
            }
        }
    }

    /// <summary>Sets the rate, also for those who wait, and forgets those who have not come back.</summary>
    /// <param name="bytesPerSecond">Null: no limit.</param>
    /// <param name="mostPlaces">Further writes are refused without a place.</param>
    public void Set(double? bytesPerSecond, int mostPlaces)
    {
        lock (gate)
        {
            Advance();
            (rate, maxPlaces) = (Math.Max(1, bytesPerSecond ?? 0), mostPlaces);
            if (!isOn || bytesPerSecond is null)
            {
                (front, end, refusedAt) = (SavedSeconds * rate, 0, null);
                places.Clear();
                places.TrimExcess();
            }

            isOn = bytesPerSecond is not null;
            foreach (var (write, place) in places)
            {
                if (time.GetElapsedTime(place.AskedAt) > KeptFor)
                {
                    places.Remove(write);
                }
            }
        }
    }

    /// <summary>Returns null if the write may go on now.</summary>
    /// <param name="session">Its session.</param>
    /// <param name="sequence">Its number, which all its attempts have.</param>
    /// <param name="bytes">The size of its entry.</param>
    /// <param name="isUrgent">True if it never waits. Others wait longer because of it.</param>
    /// <param name="timeout">The timeout of the request.</param>
    public Rejected? Admit(SessionId session, SessionSequence sequence, long bytes, bool isUrgent, TimeSpan timeout)
    {
        lock (gate)
        {
            // A turn that comes after the caller has given up is wasted. Under overload, nearly all turns would be.
            var longestWait = Math.Min(timeout.TotalSeconds, LongestLineSeconds);
            Advance();
            var hasPlace = places.Remove((session, sequence), out var place);
            var position = hasPlace ? place.Position : end;
            var seconds = (position - front) / rate;
            var passes = seconds <= 0 || isUrgent || !isOn;
            if (!hasPlace && seconds <= longestWait && (passes || places.Count < maxPlaces))
            {
                (end, hasPlace) = (end + bytes, true);
            }

            if (passes)
            {
                return null;
            }

            if (hasPlace)
            {
                places[(session, sequence)] = (position, countedAt);
            }

            refusedAt = countedAt;
            metrics.WritesSlowed.Add(1);
            return new(RejectionReason.Overloaded, $"writes are throttled to {(long)rate} bytes a second, so that a replica can catch up")
            {
                RetryAfter = TimeSpan.FromMilliseconds(Math.Ceiling(1000 * Math.Min(seconds, LongestRetrySeconds))),
                MustWait = true,
            };
        }
    }

    private void Advance()
    {
        var now = time.GetTimestamp();
        front = Math.Min(front + (time.GetElapsedTime(countedAt, now).TotalSeconds * rate), end + (SavedSeconds * rate));
        countedAt = now;
    }
}
