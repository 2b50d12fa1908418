using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>What a segment knows about times to live.</summary>
/// <param name="Deadlines">The latest deadline of each shard that has had one.</param>
/// <param name="Unasked">The leases whose lengths are not known yet.</param>
/// <param name="Lengths">Those that became known since the segment before.</param>
/// <param name="Shortest">The shortest lease of the chain so far. Null: it has none.</param>
internal sealed record LeaseNotes(
    IReadOnlyList<LeaseOfShard> Deadlines, IReadOnlyList<LeaseOfShard> Unasked, IReadOnlyList<LeaseLength> Lengths,
    TimeSpan? Shortest = null);

internal sealed record LeaseLength(LeaseOfShard Of, TimeSpan Length);

/// <summary>When a deadline ends. The others of its shard follow from it, because deadlines count milliseconds.</summary>
internal sealed record ClockReading(LeaseOfShard Of, DateTimeOffset EndsAt);

/// <summary>Asks for the times to live of a chain's keys while they exist. At a restore it would be too late.</summary>
internal sealed class ChainLeases(SystemWork work, KeyspaceDescriptor keyspace, LeaseNotes? before)
{
    private const int MaxRemembered = 50_000;
    private const int LeasesAtOnce = 256;

    // Each segment lists them, and must stay readable.
    private const int MaxUnasked = 200_000;

    private readonly Lock gate = new();
    private readonly Dictionary<int, LeaseOfShard> deadlines = before?.Deadlines.ToDictionary(static one => one.Shard) ?? [];
    private readonly HashSet<LeaseOfShard> unasked = [.. before?.Unasked ?? []];
    private readonly HashSet<LeaseOfShard> asked = [];
    private readonly List<LeaseLength> lengths = [];
    private readonly byte[]?[] keys = CommonMoment.KeyOfEachShard(keyspace);
    private TimeSpan shortest = before?.Shortest ?? TimeSpan.MaxValue;

    /// <summary>When keys of a point end. A lease counts from the point. Those that had ended are left out.</summary>
    public static Dictionary<LeaseOfShard, DateTimeOffset> EndsOf(
        IEnumerable<LeaseOfShard> used, ChainPoint point, IReadOnlyDictionary<LeaseOfShard, TimeSpan> lengths)
    {
        var (clocks, ends) = (point.Deadlines.ToDictionary(static one => one.Of.Shard), new Dictionary<LeaseOfShard, DateTimeOffset>());
        foreach (var lease in used)
        {
            if (IsDeadline(lease) && clocks.TryGetValue(lease.Shard, out var clock))
            {
                ends[lease] = clock.EndsAt.AddMilliseconds((long)lease.Lease - (long)clock.Of.Lease);
            }
            else if (lengths.TryGetValue(lease, out var length))
            {
                ends[lease] = point.To + length;
            }
        }

        return ends;
    }

    /// <summary>Renewals are no changes. But a point must be young enough for its renewed keys to be restored.</summary>
    public TimeSpan LimitIdle(TimeSpan usual) => shortest / 4 < usual ? shortest / 4 : usual;

    public void Note(in BackupEntry entry)
    {
        if (LeaseOfShard.Of(entry, keyspace) is not { } lease || HeldLocks.IsPlace(entry.Key.Span))
        {
            return;
        }

        lock (gate)
        {
            if (!IsDeadline(lease) && !asked.Contains(lease))
            {
                unasked.Add(unasked.Count < MaxUnasked ? lease : throw new ChainEndedException("leases come faster than they can be read"));
            }
            else if (IsDeadline(lease) && lease.Lease > deadlines.GetValueOrDefault(lease.Shard).Lease)
            {
                deadlines[lease.Shard] = lease;
            }
        }
    }

    /// <summary>For the next segment.</summary>
    public LeaseNotes Take()
    {
        lock (gate)
        {
            LeaseNotes notes = new([.. deadlines.Values], [.. unasked], [.. lengths], shortest < TimeSpan.MaxValue ? shortest : null);
            lengths.Clear();
            return notes;
        }
    }

    /// <summary>Asks for all that was noted, and returns the shards' clocks.</summary>
    /// <exception cref="BackupException">A shard did not answer.</exception>
    public async Task<IReadOnlyList<ClockReading>> AskAsync(CancellationToken cancellationToken)
    {
        LeaseOfShard[] wanted;
        lock (gate)
        {
            wanted = [.. deadlines.Values, .. unasked];
            if (asked.Count > MaxRemembered)
            {
                asked.Clear();
            }
        }

        var clocks = new List<ClockReading>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = LeasesAtOnce, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(wanted, options, async (lease, stop) =>
        {
            var reply = await work.Client.GetLeaseAsync(keyspace.Name, keys[lease.Shard], new(lease.Lease), work.Timeout, stop)
                .ConfigureAwait(false);
            var found = reply.Rejection is { } no ? throw BackupProblem.Of(keyspace.Name, no.Reason, no.Detail) : reply.Lease;
            lock (gate)
            {
                if (IsDeadline(lease) && found is not null)
                {
                    clocks.Add(new(lease, work.Time.GetUtcNow() + found.Remaining));
                }
                else if (unasked.Remove(lease) && found is not null)
                {
                    asked.Add(lease);
                    shortest = found.Ttl < shortest ? found.Ttl : shortest;
                    lengths.Add(new(lease, found.Ttl));
                }
            }
        }).ConfigureAwait(false);
        return clocks;
    }

    // The bits are a stored format, see KeyExpiry.
    private static bool IsDeadline(LeaseOfShard lease) => lease.Lease >> 60 == 4;
}
