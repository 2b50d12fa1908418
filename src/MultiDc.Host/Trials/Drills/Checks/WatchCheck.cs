namespace MultiDc.Trials.Drills.Checks;

/// <summary>Checks a running watch of counters or versions: each number must arrive once and in order. It stores no events.</summary>
/// <param name="time">The clock.</param>
/// <param name="patience">How long a written number may take to arrive.</param>
/// <param name="startsAtOne">True if the watch began before the first write. Otherwise a key may start at any number.</param>
internal sealed class WatchCheck(TimeProvider time, TimeSpan patience, bool startsAtOne = false)
{
    private readonly Lock gate = new();
    private readonly Dictionary<int, ulong> revisions = [];
    private readonly Dictionary<string, long> seen = [];
    private readonly Dictionary<string, (long Value, long Since)> awaited = [];

    public long Changes { get; private set; }

    public bool HasCaughtUp => KeysBehind == 0;

    /// <summary>The number of keys whose expected value has not arrived yet.</summary>
    public int KeysBehind
    {
        get
        {
            lock (gate)
            {
                return awaited.Count;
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

            if (!TrySee(key, value, out var last))
            {
                throw new ViolationException($"the watch brought {value} after {last} for '{key}', at revision {revision}");
            }

            revisions[shard] = revision;
        }
    }

    /// <summary>Notes an event without checking its revision. Returns false if the value does not follow the key's last one.</summary>
    public bool TrySee(string key, long value, out long last)
    {
        lock (gate)
        {
            Changes++;
            if ((seen.TryGetValue(key, out last) || startsAtOne) && value != last + 1)
            {
                return false;
            }

            seen[key] = value;
            if (awaited.TryGetValue(key, out var next))
            {
                awaited[key] = (next.Value, time.GetTimestamp());
                if (value >= next.Value)
                {
                    awaited.Remove(key);
                }
            }

            return true;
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
            awaited[key] = time.GetElapsedTime(since) <= patience
                ? (value, since)
                : throw new ViolationException($"the watch stays at {seen.GetValueOrDefault(key)} for '{key}', which is {value}");
        }
    }
}
