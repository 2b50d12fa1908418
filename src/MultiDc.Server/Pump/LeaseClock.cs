using System.Collections.Immutable;
using MultiDc.Server.Basics;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Pump;

/// <summary>
/// Computes when the leases of a shard end, by this replica's monotonic clock. A lease ends its time to live after this replica has applied
/// the last renewal, or has loaded the lease if it started later. Every replica keeps such a clock, so a new leader can continue. It cannot
/// end a lease early, because it applied the renewal after its holder sent it. The clocks of other replicas correct the time by which it
/// would be late (<see cref="Hear"/>). This class gets readings of the clock, and reads none itself.
/// </summary>
internal sealed class LeaseClock(TimeProvider time)
{
    private readonly Dictionary<LeaseId, Running> running = [];

    // Ordered by their end. A lease that was renewed meanwhile comes up too early, and is put back.
    private readonly PriorityQueue<LeaseId, long> byEnd = new();

    private sealed record Running(LeaseRecord Record, long EndsAt)
    {
        public long? ProposedAt { get; set; }
    }

    public int Count => running.Count;

    /// <summary>The time when the first lease may end. Null if there is none.</summary>
    public long? NextEnd => byEnd.TryPeek(out _, out var end) ? end : null;

    /// <summary>Processes what the state machine has done to leases.</summary>
    public void Take(bool isReset, IReadOnlyList<LeaseChange> changes, long now)
    {
        if (isReset)
        {
            // If this replica has seen the last renewal of a lease, its time continues: the snapshot says nothing new about it.
            var named = changes.Select(static change => change.Lease).ToHashSet();
            foreach (var lease in running.Keys.Where(lease => !named.Contains(lease)).ToArray())
            {
                running.Remove(lease);
            }
        }

        foreach (var (lease, record) in changes)
        {
            if (record is not { } renewed)
            {
                running.Remove(lease);
            }
            else if (!running.TryGetValue(lease, out var before))
            {
                Run(lease, renewed, now);
                byEnd.Enqueue(lease, running[lease].EndsAt);
            }
            else if (before.Record.RenewedAt != renewed.RenewedAt)
            {
                Run(lease, renewed, now);
                if (running[lease].EndsAt < before.EndsAt)
                {
                    byEnd.Enqueue(lease, running[lease].EndsAt);
                }
            }
        }

        Settle();
    }

    /// <summary>The remaining time of all leases, by this clock.</summary>
    public ImmutableArray<RemainingLease> Remaining(long now) =>
        [.. running.Select(lease => new RemainingLease(lease.Key, lease.Value.Record.RenewedAt.Value, RemainingOf(lease.Key, lease.Value.Record.RenewedAt, now)!.Value))];

    /// <summary>
    /// Processes the remaining times by another replica's clock. Every clock starts after the renewal was committed. So none ends a lease
    /// early, and the one that ends it first is the most exact. The message has taken some time, which makes its times late, never early.
    /// It must be about the same renewal.
    /// </summary>
    public void Hear(ImmutableArray<RemainingLease> told, long now)
    {
        foreach (var (lease, renewedAt, remaining) in told)
        {
            var end = now + (long)Math.Ceiling(remaining.TotalSeconds * time.TimestampFrequency);
            if (running.TryGetValue(lease, out var known) && known.Record.RenewedAt.Value == renewedAt && end < known.EndsAt)
            {
                running[lease] = known with { EndsAt = end };
                byEnd.Enqueue(lease, end);
            }
        }

        Settle();
    }

    /// <summary>
    /// The leases that have expired, and whose end was not proposed since <paramref name="notSince"/>. They count as proposed now.
    /// </summary>
    public List<(LeaseId Lease, LogIndex RenewedAt)> TakeDue(long now, long notSince, int max)
    {
        var due = new List<(LeaseId, LogIndex)>();
        if (NextEnd > now)
        {
            return due;
        }

        foreach (var (lease, at) in byEnd.UnorderedItems)
        {
            if (at <= now && due.Count < max && running.TryGetValue(lease, out var known) && known.EndsAt <= now && !(known.ProposedAt > notSince))
            {
                known.ProposedAt = now;
                due.Add((lease, known.Record.RenewedAt));
            }
        }

        return due;
    }

    /// <summary>Notes that the end of these leases was not proposed after all.</summary>
    public void PutBack(IEnumerable<(LeaseId Lease, LogIndex RenewedAt)> due)
    {
        foreach (var (lease, _) in due)
        {
            running[lease].ProposedAt = null;
        }
    }

    /// <summary>The remaining time of the lease by this clock. Null if the lease, or this renewal of it, is not known here.</summary>
    public TimeSpan? RemainingOf(LeaseId lease, LogIndex renewedAt, long now) =>
        !running.TryGetValue(lease, out var known) || known.Record.RenewedAt != renewedAt ? null
        : known.EndsAt > now ? time.GetElapsedTime(now, known.EndsAt)
        : TimeSpan.Zero;

    private void Run(LeaseId lease, LeaseRecord record, long now) =>
        running[lease] = new(record, now + (long)Math.Ceiling(record.TtlMilliseconds * (time.TimestampFrequency / 1000.0)));

    // The first lease in the queue exists, and ends at that time. Outdated ones stay behind it, within limits.
    private void Settle()
    {
        if (byEnd.Count > (2 * running.Count) + 64)
        {
            byEnd.Clear();
            byEnd.EnqueueRange(running.Select(static lease => (lease.Key, lease.Value.EndsAt)));
        }

        while (byEnd.TryPeek(out var lease, out var end) && (!running.TryGetValue(lease, out var known) || known.EndsAt != end))
        {
            byEnd.Dequeue();
            if (running.TryGetValue(lease, out known))
            {
                byEnd.Enqueue(lease, known.EndsAt);
            }
        }
    }
}
