using MultiDc.Raft;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Tests.Replication;

/// <summary>The end of a leader's own write wakes it only if something follows from that. No test here gives a tick to help.</summary>
public sealed class PumpOwnWriteTests
{
    private static readonly RaftNodeOptions Sending = PumpGroup.PlainNode with { SendWhilePersisting = true, TellCommitAtOnce = false };

    [Fact]
    public void A_leader_that_waits_for_an_answer_sleeps_on_and_the_wait_does_not_count_as_time_of_the_disk()
    {
        using var group = new PumpGroup(nodeOptions: Sending, canGoOnWhileWriting: true);
        var leader = group.ElectLeader();
        group.Network.Rule = static _ => Fate.Hold;
        var disk = leader.Disk.HoldFlushes();
        var write = Propose(group, leader);
        using var rounds = new MeterReadings(group.Metrics.Rounds);
        using var persisting = new MeterReadings(group.Metrics.PersistDuration);
        leader.Time.Advance(TimeSpan.FromSeconds(1));
        disk.Dispose();
        group.Run();
        Assert.Equal(0, rounds.Sum);

        leader.Time.Advance(TimeSpan.FromSeconds(5));
        group.Network.Rule = static _ => Fate.Deliver;
        group.Network.Release();
        group.Run();
        Assert.NotNull(PumpGroup.Done(write).Session);
        Assert.Equal(1, persisting.Sum);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_leader_that_waits_only_for_its_disk_commits_when_the_write_ends(int size)
    {
        using var group = new PumpGroup(size, nodeOptions: Sending, canGoOnWhileWriting: true);
        var leader = group.ElectLeader();
        var disk = leader.Disk.HoldFlushes();
        var write = Propose(group, leader);
        Assert.False(write.IsCompleted);
        disk.Dispose();
        group.Run();
        Assert.NotNull(PumpGroup.Done(write).Session);
    }

    [Fact]
    public void Entries_that_came_during_a_write_are_written_when_it_ends()
    {
        using var group = new PumpGroup(nodeOptions: Sending, canGoOnWhileWriting: true);
        var leader = group.ElectLeader();
        group.Network.Rule = static _ => Fate.Hold;
        var disk = leader.Disk.HoldFlushes();
        _ = Propose(group, leader);
        _ = Propose(group, leader);
        var flushes = leader.Disk.FlushCount;
        disk.Dispose();
        group.Run();
        Assert.Equal(flushes + 2, leader.Disk.FlushCount);
    }

    [Fact]
    public void A_write_that_fails_stops_the_leader_at_once()
    {
        using var group = new PumpGroup(nodeOptions: Sending, canGoOnWhileWriting: true);
        var leader = group.ElectLeader();
        group.Network.Rule = static _ => Fate.Hold;
        var disk = leader.Disk.HoldFlushes();
        _ = Propose(group, leader);
        leader.Disk.FailNextFlush();
        disk.Dispose();
        Assert.Equal(PumpStopReason.StoreFailed, PumpGroup.StopOf(leader).Reason);
    }

    private static Task<ApplyResult> Propose(PumpGroup group, Replica leader)
    {
        var write = PumpGroup.Propose(leader, OpenSessionCommand.Instance);
        group.Run();
        return write;
    }
}
