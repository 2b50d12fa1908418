using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Followers that are copied to while the group is written to.</summary>
public sealed class PumpRefillTests
{
    private static readonly ReplicaPumpOptions SmallLog = new() { CompactAfterBytes = 3_000, KeepEntries = 4, SnapshotChunkBytes = 500 };
    private static readonly string Large = new('w', 1_000);

    [Fact]
    public void A_follower_is_refilled_though_more_is_written_meanwhile_than_a_log_usually_holds()
    {
        using var metrics = new CountedMeter("multidc.replica.refills.log");
        using var group = new PumpGroup(options: SmallLog, metrics: new(metrics.Factory));
        var lagging = LetOneLagBehind(group, out var leader, out var session);
        var (largest, kept) = (0L, 0L);
        WriteForEachChunk(group, leader, session, () =>
        {
            largest = Math.Max(largest, leader.Pump!.Node.RetainedBytes);
            kept = Math.Max(kept, metrics.Sum);
        });
        group.Network.CutOff.Clear();
        group.Tick(30);

        Assert.Equal(leader.Pump!.Status.Applied, lagging.Pump!.Status.Applied);
        Assert.Single(group.Network.Sent, static p => p.Chunk is { Number: 0 });
        Assert.InRange(largest, (8 * SmallLog.CompactAfterBytes) + 1, 1_000_000);
        Assert.InRange(kept, 1, largest);

        // It has caught up, and nothing is kept for it any more.
        Assert.Equal(0, metrics.Sum);
        Assert.InRange(leader.Pump.Node.RetainedBytes, 0, 8 * SmallLog.CompactAfterBytes);
    }

    [Fact]
    public void A_refill_that_is_overtaken_begins_anew_after_a_pause_that_grows()
    {
        using var overtaken = new CountedMeter("multidc.replica.refills.overtaken");
        using var group = new PumpGroup(options: SmallLog, metrics: new(overtaken.Factory), maxRefillLogBytes: 0);
        var lagging = LetOneLagBehind(group, out var leader, out var session);
        WriteForEachChunk(group, leader, session, static () => { });
        group.Network.CutOff.Clear();
        group.Tick(30);
        Assert.Equal(1, overtaken.Sum);
        Assert.Equal(1, Begun());

        // A second at least, then two.
        leader.Time.Advance(TimeSpan.FromSeconds(1));
        group.Tick(30);
        Assert.Equal((2, 2), (overtaken.Sum, Begun()));
        leader.Time.Advance(TimeSpan.FromSeconds(1));
        group.Tick(30);
        Assert.Equal((2, 2), (overtaken.Sum, Begun()));

        // When less is written, a copy completes.
        group.Network.Rule = static _ => Fate.Deliver;
        leader.Time.Advance(TimeSpan.FromSeconds(1));
        group.Tick(30);
        Assert.Equal((2, 3), (overtaken.Sum, Begun()));
        Assert.Equal(leader.Pump!.Status.Applied, lagging.Pump!.Status.Applied);

        int Begun() => group.Network.Sent.Count(static p => p.Chunk is { Number: 0 });
    }

    [Fact]
    public void Nothing_is_kept_for_a_follower_that_has_its_snapshot_and_does_not_get_on()
    {
        using var kept = new CountedMeter("multidc.replica.refills.log");
        using var group = new PumpGroup(options: SmallLog, metrics: new(kept.Factory));
        var lagging = LetOneLagBehind(group, out var leader, out var session);
        WriteForEachChunk(group, leader, session, static () => { });
        var write = group.Network.Rule;
        group.Network.Rule = p =>
        {
            if (p.Chunk is { IsLast: true })
            {
                group.Network.CutOff.Add(lagging.Address.Datacenter);
            }

            return write(p);
        };
        group.Network.CutOff.Clear();
        group.Tick(30);
        Assert.InRange(kept.Sum, 1, long.MaxValue);
        leader.Time.Advance(2 * SmallLog.SnapshotChunkAttempts * SmallLog.SnapshotChunkTimeout);
        group.Tick(30);
        Assert.Equal(0, kept.Sum);
    }

    [Fact]
    public void Several_chunks_travel_at_once_and_are_taken_in_whatever_order_they_arrive()
    {
        using var resent = new CountedMeter("multidc.replica.snapshot.chunks.resent");
        using var group = new PumpGroup(options: SmallLog, metrics: new(resent.Factory));
        var lagging = LetOneLagBehind(group, out var leader, out _);
        var most = 0;
        group.Network.Shuffle = new SeededRandomSource(7);
        group.Network.Rule = _ =>
        {
            most = Math.Max(most, group.Network.Sent.Count(static sent => sent.Reply is { Task.IsCompleted: false }));
            return Fate.Deliver;
        };
        group.Network.CutOff.Clear();
        group.Tick(30);
        Assert.InRange(most, 3, SmallLog.SnapshotWindowChunks);
        Assert.Equal(0, resent.Sum);
        Assert.Equal(leader.Pump!.Status.Applied, lagging.Pump!.Status.Applied);
    }

    [Fact]
    public void Chunks_that_came_early_are_answered_when_their_leader_is_replaced()
    {
        using var group = new PumpGroup(options: SmallLog with { FinishSnapshots = false });
        var lagging = LetOneLagBehind(group, out var leader, out _);
        group.Network.Rule = static p => p.Chunk is { Number: 3 } ? Fate.Hold : Fate.Deliver;
        group.Network.CutOff.Clear();
        group.Tick(10);
        var early = group.Network.Sent.Where(static p => p.Chunk is { Number: > 3 }).ToArray();
        Assert.NotEmpty(early);
        Assert.All(early, static p => Assert.False(p.Reply!.Task.IsCompleted));

        // No chunk of the next leader's snapshot comes in their place.
        group.Network.Rule = static p => p.Chunk is null ? Fate.Deliver : Fate.Hold;
        var next = group.Followers.Single(each => each != lagging);
        leader.Pump!.TransferLeadershipAsync(GroupMembers.IdOf(next.Address.Place));
        group.Tick(10);
        Assert.Equal(RaftRole.Leader, next.Pump!.Status.Role);
        Assert.All(early, static p => Assert.True(p.Reply!.Task.IsCompleted));
    }

    [Fact]
    public void While_a_follower_is_silent_another_snapshot_may_travel_in_the_place_of_its_own()
    {
        using var group = new PumpGroup(options: SmallLog);
        var lagging = LetOneLagBehind(group, out var leader, out _);
        var (budget, to) = (leader.Pump!.RefillBudget, lagging.Address.Datacenter);
        group.Network.Rule = static p => p.Chunk is { Number: 3 } ? Fate.Hold : Fate.Deliver;
        group.Network.CutOff.Clear();
        group.Tick(10);
        Assert.All(Enumerable.Range(1, RefillBudget.StreamsAtOnce - 1), _ => Assert.True(budget.TryBeginStream(to)));
        Assert.False(budget.TryBeginStream(to));
        foreach (var unanswered in group.Network.Sent.Where(static p => p.Reply is { Task.IsCompleted: false }).ToArray())
        {
            unanswered.Reply!.SetException(new TimeoutException());
        }

        group.Run();
        Assert.True(budget.TryBeginStream(to));

        // It answers again, and waits for its turn.
        group.Network.Rule = static _ => Fate.Deliver;
        group.Network.Release();
        group.Tick(10);
        Assert.NotEqual(leader.Pump.Status.Applied, lagging.Pump!.Status.Applied);
        budget.EndStream(to);
        group.Tick(10);
        Assert.Equal(leader.Pump.Status.Applied, lagging.Pump.Status.Applied);
    }

    [Fact]
    public void A_snapshot_travels_at_the_set_rate_while_its_leader_serves()
    {
        using var sent = new CountedMeter("multidc.replica.snapshot.sent");
        using var group = new PumpGroup(options: SmallLog, metrics: new(sent.Factory), refillBytesPerSecond: 10_000);
        var lagging = LetOneLagBehind(group, out var leader, out var session);
        group.Network.CutOff.Clear();
        group.Tick(30);
        var first = sent.Sum;
        Assert.InRange(first, SmallLog.SnapshotChunkBytes, 3 * SmallLog.SnapshotChunkBytes);
        for (var ms = 5; ms <= 300; ms += 5)
        {
            leader.Time.Advance(TimeSpan.FromMilliseconds(5));
            Assert.IsType<Applied>(group.Put(leader, session, 60UL + (ulong)ms, "k", "v"));
            Assert.InRange(sent.Sum - first, (10 * ms) - (2 * SmallLog.SnapshotChunkBytes), (10 * ms) + (2 * SmallLog.SnapshotChunkBytes));
        }

        Assert.NotEqual(leader.Pump!.Status.Applied, lagging.Pump!.Status.Applied);

        Assert.InRange(lagging.Pump.Arrived!.Bytes, 2 * SmallLog.SnapshotChunkBytes, sent.Sum);

        // It does not wait any longer for what the low rate would have taken.
        leader.Pump.RefillRate.BytesPerSecond = 1_000_000_000;
        leader.Time.Advance(TimeSpan.FromMilliseconds(1));
        group.Tick(10);
        Assert.Equal(leader.Pump.Status.Applied, lagging.Pump.Status.Applied);
        Assert.Null(lagging.Pump.Arrived);
    }

    [Fact]
    public void A_snapshot_that_waits_for_its_rate_does_not_delay_the_end_of_its_pump()
    {
        using var group = new PumpGroup(options: SmallLog, refillBytesPerSecond: 1);
        LetOneLagBehind(group, out var leader, out _);
        group.Network.CutOff.Clear();
        group.Tick(30);
        Assert.Equal(PumpStopReason.Requested, PumpGroup.Stop(leader).Reason);
    }

    private static Replica LetOneLagBehind(PumpGroup group, out Replica leader, out SessionId session)
    {
        leader = group.ElectLeader();
        session = group.OpenSession(leader);
        var lagging = group.Followers[0];
        group.Network.CutOff.Add(lagging.Address.Datacenter);

        // For a follower that was heard from lately the log would be kept.
        group.Tick(12, group.Replicas.Where(r => r != lagging));
        for (var i = 1UL; i <= 60; i++)
        {
            Assert.IsType<Applied>(group.Put(leader, session, i, $"k{i}", new string('v', 100)));
        }

        group.Network.Sent.Clear();
        return lagging;
    }

    // The same keys again and again: the state stays as large as it is.
    private static void WriteForEachChunk(PumpGroup group, Replica leader, SessionId session, Action then)
    {
        var sequence = 60UL;
        group.Network.Rule = p =>
        {
            for (var i = 0; p.Chunk is not null && i < 4; i++)
            {
                _ = PumpGroup.Propose(leader, Writes.Put(session, ++sequence, $"w{i}", Large));
            }

            then();
            return Fate.Deliver;
        };
    }
}
