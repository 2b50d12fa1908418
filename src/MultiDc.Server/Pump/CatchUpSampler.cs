using MultiDc.Grains;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>The log that a leader keeps for its followers.</summary>
/// <param name="After">It has the entries after this index.</param>
/// <param name="MaxBytes">The silo's budget of disk. Zero: the log is only in memory.</param>
/// <param name="Fullness">The part of that budget that is used.</param>
internal readonly record struct KeptLog(LogIndex After, long MaxBytes, double Fullness);

/// <summary>
/// Samples a leader's followers once a second. It publishes what they lack, and sets the rate of writes that <see cref="CatchUpPace"/>
/// decides. Only the pump's own turns call its methods.
/// </summary>
internal sealed class CatchUpSampler(
    ReplicaPumpSetup setup, RaftNode node, MemberFitness members, StateSize size, PublishedStatus status,
    Func<LogIndex, long> bytesAfter, Func<KeptLog> findLog)
{
    private const int PlacesOfSilo = 65_536;
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LogPause = TimeSpan.FromMinutes(10);

    private readonly Dictionary<ReplicaId, Follower> followers = [];
    private volatile ReplicaCatchUp[]? published;
    private (long At, LogIndex Last, LogIndex Commit)? sampled;
    private long? loggedAt;

    public CatchUpThrottle Throttle { get; } = new(setup.Time, setup.Metrics);

    /// <summary>The followers that are behind. Null: none is. Any thread may ask.</summary>
    public ReplicaCatchUp[]? Current => published;

    /// <summary>The follower has taken the first chunk of a snapshot.</summary>
    public void BeginSnapshot(ReplicaId to, SnapshotProgress progress)
    {
        var follower = Find(to);
        (follower.Snapshot, follower.SnapshotBytes) = (progress, 0);
        follower.Pace.NoteSnapshot();
    }

    /// <summary>A stream has ended.</summary>
    public void EndSnapshot(ReplicaId to, SnapshotProgress progress, SnapshotOutcome outcome)
    {
        var follower = Find(to);
        if (outcome.Awaited is { } awaited)
        {
            if (follower.Snapshot?.Index != awaited)
            {
                (follower.Snapshot, follower.SnapshotBytes) = (new(awaited), outcome.ArrivedBytes);
            }

            follower.Snapshot!.Reach(outcome.ArrivedBytes);
        }
        else if (follower.Snapshot == progress && !outcome.Delivered)
        {
            follower.Snapshot = null;
        }
    }

    /// <summary>Ends a round.</summary>
    public void Follow()
    {
        if (!setup.Options.PacesWriters || node.Role != RaftRole.Leader || node.IsQuiesced)
        {
            Clear();
            return;
        }

        var now = (At: setup.Time.GetTimestamp(), Last: node.LastEntry.Index, node.Commit);
        var before = sampled ??= now;
        if (setup.Time.GetElapsedTime(before.At, now.At) is var elapsed && elapsed >= Period)
        {
            sampled = now;
            SampleAll(elapsed.TotalSeconds, before.Last, before.Commit);
        }
    }

    /// <summary>Ends the limit and the reports.</summary>
    public void Clear()
    {
        sampled = null;
        followers.Clear();
        SetLimit(null);
        Publish(null);
    }

    private void SampleAll(double seconds, LogIndex lastBefore, LogIndex commitBefore)
    {
        foreach (var id in followers.Keys.Where(id => !node.Configuration.Contains(id)).ToArray())
        {
            followers.Remove(id);
        }

        List<ReplicaCatchUp> behind = [];
        foreach (var id in node.Configuration.Members.Where(id => id != node.Id && !node.Configuration.IsWitness(id)))
        {
            if (Sample(id, seconds, lastBefore, commitBefore) is { } report)
            {
                behind.Add(report);
            }
        }

        // Everything depends on the keyspaces of the system.
        var isSystem = Names.IsSystemKeyspace(setup.Sender.Address.Shard.Keyspace);
        SetLimit(isSystem ? null : followers.Values.Where(static one => one.IsFed).Min(static one => one.Pace.Limit));
        var slowedTo = Throttle.SlowedTo;
        Publish(behind.Count == 0 ? null : [.. behind.Select(one => one with { WriteBytesPerSecond = slowedTo })]);
        if (slowedTo is { } rate && behind.Count > 0 && (loggedAt is not { } at || setup.Time.GetElapsedTime(at) >= LogPause))
        {
            loggedAt = setup.Time.GetTimestamp();
            PumpLog.Slowing(setup.Logger, setup.Sender.Address, rate, behind.MaxBy(static one => one.BytesLeft)!.Replica);
        }
    }

    private ReplicaCatchUp? Sample(ReplicaId id, double seconds, LogIndex lastBefore, LogIndex commitBefore)
    {
        // As for "multidc status", a follower is behind if it lacks what was committed a moment ago.
        var heard = node.Hears(id) ? node.MatchOf(id) ?? LogIndex.Zero : (LogIndex?)null;
        if (!followers.ContainsKey(id) && !(heard < commitBefore))
        {
            return null;
        }

        var (follower, log) = (Find(id), findLog());
        var match = heard ?? follower.Match;
        var snapshot = follower.Snapshot = follower.Snapshot?.Index > match ? follower.Snapshot : null;
        var holds = snapshot?.Index ?? match;
        var (logBytes, written) = (holds >= log.After ? bytesAfter(holds) : 0, bytesAfter(lastBefore));
        var taken = snapshot is null ? follower.MeasureLog(match, lastBefore, logBytes - written) : follower.MeasureSnapshot(snapshot);
        (follower.Match, follower.LogBytes, follower.IsFed) = (match, snapshot is null ? logBytes : 0, holds >= log.After);
        if (snapshot is not null && size.Bytes is null)
        {
            _ = size.CountAsync();
        }

        // A snapshot of unknown size is taken to be half done.
        var (rowsLeft, isBehind) = (snapshot?.EstimateLeft(size.Bytes), match < commitBefore || snapshot is not null);
        var shards = setup.Metrics.CatchUps.LimitedShards + (Throttle.IsOn ? 0 : 1);
        var memoryBytes = (8.0 * setup.Options.CompactAfterBytes) + (setup.RefillBudget.MaxLogBytes / shards);
        var (fullness, share) = log.MaxBytes > 0 ? (log.Fullness, log.MaxBytes / (double)shards) : (logBytes / memoryBytes, memoryBytes);
        var sample = new CatchUpSample(seconds, taken, written, rowsLeft ?? snapshot?.Bytes, isBehind ? logBytes : 0)
        {
            IsQueued = heard is not null && node.UnansweredBacklogBytes(id) == 0 && node.WantsBacklog(id, out _, out _),
            IsSlowed = Throttle.SlowedTo is not null,
            IsDegraded = members.Of(id) == Fitness.Degraded,
        };
        follower.Pace.Take(sample, fullness, share);
        if (!isBehind && follower.Pace.IsSettled)
        {
            followers.Remove(id);
        }

        var isUnknown = !follower.IsFed && node.FindLagging(id) is not { AwaitsSnapshot: true };
        if (!isBehind || isUnknown || (heard is null && follower.Pace.IsStalled) || setup.Members.PlaceOf(id) is not { } place)
        {
            return null;
        }

        var left = snapshot is not null ? rowsLeft + logBytes : follower.IsFed ? logBytes : size.Bytes;
        return new(
            ReplicaAddress.Of(setup.Sender.Address.Shard, place).ToString(), snapshot is not null || !follower.IsFed, left,
            left is not null && follower.IsFed ? follower.Pace.SecondsLeft : null, null);
    }

    private Follower Find(ReplicaId id) => followers.TryGetValue(id, out var known) ? known : followers[id] = new();

    private void SetLimit(double? bytesPerSecond)
    {
        if (bytesPerSecond is not null || Throttle.IsOn)
        {
            var silo = setup.Metrics.CatchUps;
            silo.AddLimitedShards((bytesPerSecond is null ? 0 : 1) - (Throttle.IsOn ? 1 : 0));
            Throttle.Set(bytesPerSecond, PlacesOfSilo / Math.Max(1, silo.LimitedShards));
        }
    }

    private void Publish(ReplicaCatchUp[]? behind)
    {
        if (behind != published)
        {
            published = behind;
            setup.Metrics.CatchUps.Publish(this, behind);
            status.TellChanged();
        }
    }

    private sealed class Follower
    {
        public CatchUpPace Pace { get; } = new();

        public SnapshotProgress? Snapshot { get; set; }

        /// <summary>False while it waits for a snapshot. Fewer writes would not help it then.</summary>
        public bool IsFed { get; set; }

        // These three are as of the last sample.
        public LogIndex Match { get; set; }

        public long LogBytes { get; set; }

        public long SnapshotBytes { get; set; }

        public long MeasureSnapshot(SnapshotProgress snapshot)
        {
            var before = SnapshotBytes;
            SnapshotBytes = snapshot.Bytes;
            return SnapshotBytes - before;
        }

        // The entries that it has taken may be compacted by now. Sizes on disk are estimates, so the number of entries sets a floor.
        public long MeasureLog(LogIndex match, LogIndex lastBefore, long stillLacked) =>
            LogBytes == 0 || match <= Match || lastBefore <= Match ? 0
            : Math.Max(LogBytes - stillLacked, 1 + (long)(LogBytes / 2.0 * (match.Value - Match.Value) / (lastBefore.Value - Match.Value)));
    }
}
