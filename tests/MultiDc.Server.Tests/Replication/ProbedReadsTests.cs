using MultiDc.Raft;
using MultiDc.Server.Pump;
using static MultiDc.Server.Tests.Replication.PumpGroup;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Linearizable reads that probes confirm, and when heartbeats must.</summary>
public sealed class ProbedReadsTests
{
    [Fact]
    public void Reads_of_many_shards_make_one_probe_and_no_frame_and_wake_no_follower()
    {
        using var all = new ProbedSilos(shards: 64);
        Task<bool>[] reads = [.. Enumerable.Range(0, 256).Select(i => all.Read(i % 64))];
        all.Silos[0].Scheduler.RunUntilIdle();
        Assert.DoesNotContain(reads, static read => read.IsCompleted);

        Assert.Equal(64, all.Answer().Length);
        all.Silos[0].Scheduler.RunUntilIdle();

        Assert.All(reads, static read => Assert.True(Done(read)));
        Assert.Equal((1, 0), (all.ProbesSent, all.FramesSent));
        Assert.All(all.Silos, static silo => Assert.True(silo.Scheduler.IsIdle));
    }

    [Fact]
    public void A_read_neither_joins_a_probe_that_has_left_nor_waits_for_it()
    {
        using var all = new ProbedSilos();
        var (first, second) = (Begin(all), Begin(all));
        Assert.Equal(2, all.Probes.Count);

        all.Answer();
        all.Run();
        Assert.Equal((true, false), (Done(first), second.IsCompleted));
        all.Answer();
        all.Run();
        Assert.True(Done(second));
    }

    [Fact]
    public void A_leader_that_does_not_know_of_its_successor_is_not_confirmed()
    {
        using var all = new ProbedSilos(shards: 2);
        var (old, successor) = (all.Silos[0], all.Silos[2]);
        all.CutOff = old;
        successor.Pumps[0].TryDeliver(new TimeoutNowRequest(old.Id, successor.Id, old.Pumps[0].Status.Term));
        all.Run();
        Assert.Equal((RaftRole.Leader, RaftRole.Leader), (old.Pumps[0].Status.Role, successor.Pumps[0].Status.Role));

        var (stale, ofOtherShard) = (all.Read(0), all.Read(1));
        all.Run();
        Assert.Equal<bool>([false, true], all.Answer());
        all.Run();

        Assert.False(stale.IsCompleted, "violation: a deposed leader has served a read");
        Assert.True(Done(ofOtherShard));
    }

    [Theory]
    [InlineData("closed")]
    [InlineData("fenced")]
    [InlineData("restarted")]
    [InlineData("another silo")]
    public void Only_the_running_newest_opening_confirms_and_otherwise_heartbeats_do_at_once(string how)
    {
        using var all = new ProbedSilos();
        var follower = all.Silos[1];
        var read = Begin(all);
        if (how is "closed" or "restarted")
        {
            follower.Stop(0);
        }

        if (how is "fenced")
        {
            follower.Open(0);
        }
        else if (how is "restarted")
        {
            follower.Start(0);
            all.Run();
        }

        Assert.Equal<bool>([false], all.Answer(by: how is "another silo" ? all.Silos[2] : follower));
        all.Run();
        Assert.True(Done(read));

        // The answers to these heartbeats have named the openings for the next probe.
        var next = Begin(all);
        Assert.Equal<bool>([true], all.Answer());
        all.Run();
        Assert.True(Done(next));
    }

    [Fact]
    public void The_next_heartbeat_confirms_the_reads_of_a_lost_probe()
    {
        using var all = new ProbedSilos();
        var read = Begin(all);
        all.Tick(all.Silos[0]);
        all.Tick(all.Silos[0]);
        Assert.True(Done(read));
        Assert.Single(all.Probes);
    }

    [Fact]
    public void After_a_failed_probe_reads_use_heartbeats_until_an_empty_one_is_answered()
    {
        using var all = new ProbedSilos();
        var read = Begin(all);
        all.Probes.Dequeue().Reply.SetException(new TimeoutException());
        all.Run();
        Assert.True(Done(read) && Done(Begin(all)));
        Assert.Empty(all.Probes);

        all.Time.Advance(ProbeQueue.RetryPeriod);
        Assert.True(Done(Begin(all)) && Done(Begin(all)));
        Assert.Empty(Assert.Single(all.Probes).Stamps);
        all.Answer();
        all.Run();

        Assert.False(Begin(all).IsCompleted);
        Assert.Equal<bool>([true], all.Answer());
    }

    [Fact]
    public void Probes_and_waiting_questions_are_bounded_and_further_reads_use_heartbeats()
    {
        using var all = new ProbedSilos(shards: 2);
        var reads = Enumerable.Range(0, ProbeQueue.MaxInFlight + ProbeQueue.MaxWaiting).Select(i => Begin(all, i % 2)).ToArray();
        Assert.Equal((ProbeQueue.MaxInFlight, 0), (all.Probes.Count, all.FramesSent));

        Assert.True(Done(Begin(all, 0)) && Done(Begin(all, 1)));
        Assert.All(reads, static read => Assert.True(Done(read)));
        all.Answer();
        all.Run();
        Assert.Equal(ProbeQueue.MaxWaiting, all.Probes.Last().Stamps.Length);
    }

    [Fact]
    public void A_store_that_another_process_can_open_gets_heartbeats()
    {
        using var all = new ProbedSilos(canBeReadAnywhere: false);
        Assert.True(Done(Begin(all)));
        Assert.Equal((0, 2), (all.ProbesSent, all.FramesSent));
    }

    private static Task<bool> Begin(ProbedSilos all, int shard = 0)
    {
        var read = all.Read(shard);
        all.Run();
        return read;
    }
}
