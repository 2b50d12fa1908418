using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Replicas;

/// <summary>
/// Tells what the replicas of this silo do. Only replicas that have changed since the last answer are asked, and who has asked before gets
/// only these. So thousands of idle replicas cost nothing.
/// </summary>
internal sealed class ReplicaReports(LocalReplicas locals)
{
    private readonly Guid process = Guid.NewGuid();
    private readonly Lock asking = new();
    private readonly Dictionary<ReplicaAddress, Known> known = [];

    // A replica is in here at most as often as it was asked.
    private readonly ConcurrentQueue<ReplicaAddress> changed = new();
    private long count;
    private long changedAt;
    private long endedAt;
    private long version;

    /// <summary>Reports what has changed.</summary>
    /// <param name="marks">The marks of the last answers that the caller has, also those of other silos.</param>
    public ReplicaChanges Since(ImmutableArray<ReportMark> marks)
    {
        lock (asking)
        {
            Update();
            var mark = marks.FirstOrDefault(mark => mark.Process == process);
            return mark.Count == 0 || mark.Count < endedAt
                ? new(new(process, count), true, [.. known.Values.Select(static one => one.Report)])
                : new(new(process, count), false, mark.Count >= changedAt ? []
                    : [.. known.Values.Where(one => one.ChangedAt > mark.Count).Select(static one => one.Report)]);
        }
    }

    /// <summary>Counts the replicas that lead, and the others.</summary>
    public (int Leaders, int Followers) CountRoles()
    {
        lock (asking)
        {
            Update();
            var leaders = known.Values.Count(static one => (one.Report.Part & GroupPart.Leader) != 0);
            return (leaders, known.Count - leaders);
        }
    }

    /// <summary>True if a replica of this silo leads the ring's shard.</summary>
    public bool LeadsRing()
    {
        lock (asking)
        {
            Update();
            return known.Any(static one => one.Key.Shard == ShardId.Ring && (one.Value.Report.Part & GroupPart.Leader) != 0);
        }
    }

    private void Update()
    {
        count++;
        var present = locals.Version;
        if (present != version)
        {
            // A replica has begun or ended here. That is rare, so ask all.
            version = present;
            foreach (var replica in known.Keys.Union(locals.All).ToArray())
            {
                Ask(replica);
            }
        }

        // Those that change again meanwhile wait for the next time.
        for (var left = changed.Count; left > 0 && changed.TryDequeue(out var replica); left--)
        {
            Ask(replica);
        }
    }

    private void Ask(ReplicaAddress replica)
    {
        if (locals.Report(replica, () => changed.Enqueue(replica)) is not { } report)
        {
            // Everybody gets all replicas again.
            endedAt = known.Remove(replica) ? count : endedAt;
        }
        else if (!known.TryGetValue(replica, out var before) || before.Report != report)
        {
            known[replica] = new(report, count);
            changedAt = count;
        }
    }

    private readonly record struct Known(ReplicaReport Report, long ChangedAt);
}
