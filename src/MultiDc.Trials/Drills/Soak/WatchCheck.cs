namespace MultiDc.Trials.Drills.Soak;

/// <summary>Checks a watch of counters: it must bring each number once and in order. That needs only the last number of each key.</summary>
internal sealed class WatchCheck(TimeProvider time)
{
    private readonly Lock gate = new();
    private readonly Dictionary<int, ulong> revisions = [];
    private readonly Dictionary<string, long> seen = [];
    private readonly Dictionary<string, (long Value, long Since)> awaited = [];

    public bool HasCaughtUp
    {
        get
        {
            lock (gate)
            {
                return awaited.Count == 0;
            }
        }
    }

    /// <summary>Notes an event. Each increment has a revision of its own.</summary>
    public void See(int shard, ulong revision, string key, long value)
    {
        lock (gate)
        {
            if (revisions.TryGetValue(shard, out var earlier) && revision <= earlier)
            {
                throw new ViolationException($"the watch brought revision {revision} of shard {shard} after {earlier}");
            }

            if (seen.TryGetValue(key, out var last) && value != last + 1)
            {
                throw new ViolationException($"the watch brought {value} after {last} for '{key}', at revision {revision}");
            }

            (revisions[shard], seen[key]) = (revision, value);
            if (awaited.TryGetValue(key, out var next))
            {
                awaited[key] = (next.Value, time.GetTimestamp());
                if (value >= next.Value)
                {
                    awaited.Remove(key);
                }
            }
        }
    }

    /// <summary>Notes a value that was written after the watch began. So a watch that falls silent is found.</summary>
    public void Expect(string key, long value)
    {
        lock (gate)
        {
            if (seen.GetValueOrDefault(key) >= value)
            {
                return;
            }

            var since = awaited.TryGetValue(key, out var earlier) ? earlier.Since : time.GetTimestamp();
            awaited[key] = time.GetElapsedTime(since) <= SoakClient.Patience
                ? (value, since)
                : throw new ViolationException($"the watch stays at {seen.GetValueOrDefault(key)} for '{key}', which is {value}");
        }
    }
}
