using MultiDc.Raft;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Persist, then speak, then apply and answer: what is not durable is not said, and what was said is durable.</summary>
public sealed class PumpDurabilityTests
{
    private static readonly RaftNodeOptions Meanwhile = PumpGroup.PlainNode with { SendWhilePersisting = true };

    [Fact]
    public void No_vote_leaves_before_it_is_durable()
    {
        using var group = new PumpGroup();
        var voters = group.Replicas.Skip(1).ToArray();
        IDisposable[] holds = [.. voters.Select(static r => r.Disk.HoldFlushes())];
        group.Tick(20, group.Replicas[0]);
        Assert.Equal(RaftRole.Candidate, group.Replicas[0].Pump!.Status.Role);
        Assert.DoesNotContain(group.Network.Sent, static p => p.Message is VoteResponse);

        Release(holds, voters);
        group.Run();
        Assert.Equal(RaftRole.Leader, group.Replicas[0].Pump!.Status.Role);
        Assert.Contains(group.Network.Sent, static p => p.Message is VoteResponse { Granted: true });
    }

    [Fact]
    public void A_candidate_asks_for_no_vote_before_its_own_is_durable()
    {
        using var group = new PumpGroup();
        var candidate = group.Replicas[0];
        using (candidate.Disk.HoldFlushes())
        {
            group.Tick(20, candidate);
            Assert.Contains(group.Network.Sent, static p => p.Message is PreVoteRequest);
            Assert.DoesNotContain(group.Network.Sent, static p => p.Message is VoteRequest);
        }

        candidate.Scheduler.RunUntil(() => group.Network.Sent.Any(static p => p.Message is VoteRequest));
    }

    [Fact]
    public void No_append_is_acknowledged_before_it_is_durable_and_no_write_is_answered_before_a_majority_is()
    {
        using var group = new PumpGroup();
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        IDisposable[] holds = [.. group.Followers.Select(static r => r.Disk.HoldFlushes())];
        group.Network.Sent.Clear();

        var write = PumpGroup.Propose(leader, Writes.Put(session, 1, "k", "v"));
        group.Tick(3, leader);
        Assert.False(write.IsCompleted);
        Assert.DoesNotContain(group.Network.Sent, static p => p.Message is AppendAccepted);

        // One follower's flush makes two of three durable.
        var first = group.Followers[0];
        Release([holds[0]], [first]);
        Assert.IsType<Applied>(group.Settled(write).Result);
        Assert.All(group.Network.Sent.Where(static p => p.Message is AppendAccepted), p => Assert.Equal(first.Address.Datacenter, p.From));
        Release([holds[1]], [group.Followers[1]]);
    }

    [Fact]
    public void A_followers_answer_leaves_before_it_applies_what_came_with_the_append()
    {
        using var group = new PumpGroup(
            options: new() { ApplyTogetherEntries = 0 }, nodeOptions: PumpGroup.PlainNode with { TellCommitAtOnce = false });
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        group.Put(leader, session, 1, "k", "1");
        var follower = group.Followers[0];
        var before = follower.Storage.State.Applied;
        LogIndex? whenSent = null;

        // As the outbox of a silo does, which has the pumps' threads.
        group.Network.Sending = message =>
        {
            if (message is AppendAccepted && message.From == follower.Id)
            {
                Task.Factory.StartNew(() => whenSent = follower.Storage.State.Applied, CancellationToken.None, TaskCreationOptions.None, follower.Scheduler);
            }
        };
        group.Put(leader, session, 2, "k", "2");
        Assert.Equal(before, whenSent);
        Assert.NotEqual(before, follower.Storage.State.Applied);
    }

    [Fact]
    public void A_leader_does_not_count_itself_before_its_own_entry_is_durable()
    {
        using var group = new PumpGroup();
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        group.Network.CutOff.Add(group.Followers[0].Address.Datacenter);
        var hold = leader.Disk.HoldFlushes();
        var write = PumpGroup.Propose(leader, Writes.Put(session, 1, "k", "v"));
        group.Run();
        Assert.False(write.IsCompleted);
        hold.Dispose();
        leader.Scheduler.RunUntil(() => leader.Disk.PendingCount == 0 && !leader.Scheduler.IsIdle);
        Assert.IsType<Applied>(group.Settled(write).Result);
    }

    [Fact]
    public void A_leader_appends_while_it_writes_and_answers_only_when_it_has_written()
    {
        using var group = new PumpGroup(nodeOptions: Meanwhile);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        var hold = leader.Disk.HoldFlushes();
        group.Network.Sent.Clear();
        var write = PumpGroup.Propose(leader, Writes.Put(session, 1, "k", "v"));
        group.Run();

        // All others have the entry on their disks.
        Assert.Equal(2, group.Network.Sent.Count(static p => p.Message is AppendAccepted));
        Assert.False(write.IsCompleted);
        hold.Dispose();
        leader.Scheduler.RunUntil(() => leader.Disk.PendingCount == 0 && !leader.Scheduler.IsIdle);
        Assert.IsType<Applied>(group.Settled(write).Result);
    }

    [Fact]
    public void While_a_leader_writes_it_reads_and_appends_what_comes()
    {
        using var group = new PumpGroup(nodeOptions: Meanwhile);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        Assert.IsType<Applied>(group.Put(leader, session, 1, "k", "before"));
        var hold = leader.Disk.HoldFlushes();
        var first = PumpGroup.Propose(leader, Writes.Put(session, 2, "other", "1"));
        group.Run();
        group.Network.Sent.Clear();
        var second = PumpGroup.Propose(leader, Writes.Put(session, 3, "another", "2"));
        var read = PumpGroup.Read(leader, "k");
        group.Run();
        Assert.Equal(2, group.Network.Sent.Count(static p => p.Message is AppendAccepted));
        Assert.False(first.IsCompleted || second.IsCompleted);
        hold.Dispose();
        leader.Scheduler.RunUntil(() => leader.Disk.PendingCount == 0 && !leader.Scheduler.IsIdle);
        Assert.IsType<Applied>(group.Settled(second).Result);
        Assert.IsType<Applied>(PumpGroup.Done(first).Result);
        Assert.Equal("before", PumpGroup.Done(read));
    }

    [Fact]
    public void A_leader_whose_database_takes_long_tells_its_followers_that_it_lives()
    {
        using var group = new PumpGroup(nodeOptions: Meanwhile, canBeReadAnywhere: false, canGoOnWhileWriting: true);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        using var hold = leader.Disk.HoldFlushes();
        var write = PumpGroup.Propose(leader, Writes.Put(session, 1, "k", "v"));
        group.Run();
        group.Network.Sent.Clear();
        group.Tick(4);
        Assert.Equal(2 * 2, group.Network.Sent.Count(static p => p.Message is HeartbeatRequest));
        Assert.False(write.IsCompleted);
        hold.Dispose();
        leader.Scheduler.RunUntil(() => leader.Disk.PendingCount == 0 && !leader.Scheduler.IsIdle);
        Assert.IsType<Applied>(group.Settled(write).Result);
    }

    [Fact]
    public void A_leader_that_can_write_no_more_is_replaced()
    {
        using var group = new PumpGroup(nodeOptions: Meanwhile);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        using var hold = leader.Disk.HoldFlushes();
        var write = PumpGroup.Propose(leader, Writes.Put(session, 1, "k", "v"));
        group.Tick(60);
        Assert.NotEqual(leader, group.Leader);
        Assert.Equal("v", group.ReadNow(group.Leader, "k"));
        Assert.False(write.IsCompleted);
    }

    [Fact]
    public void A_leader_with_a_witness_waits_no_longer_for_a_follower_that_can_write_no_more()
    {
        using var group = new PumpGroup(nodeOptions: Meanwhile, witnesses: 1);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        using var hold = group.Replicas.First(replica => replica != leader && replica != group.Replicas[2]).Disk.HoldFlushes();
        var write = PumpGroup.Propose(leader, Writes.Put(session, 1, "k", "v"));
        group.Tick(60);
        Assert.IsType<Applied>(PumpGroup.Done(write).Result);
    }

    [Fact]
    public void A_leader_whose_disk_is_slower_than_the_others_refuses_what_it_cannot_write()
    {
        using var group = new PumpGroup(nodeOptions: Meanwhile with { MaxUncommittedBytes = 10_000 });
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        using var hold = leader.Disk.HoldFlushes();
        var writes = new List<Task<ApplyResult>>();
        for (var i = 1UL; i <= 100; i++)
        {
            writes.Add(PumpGroup.Propose(leader, Writes.Put(session, i, "k", new string('x', 1000))));
            group.Run();
        }

        Assert.InRange(writes.Count(static write => !write.IsCompleted), 8, 11);
        Assert.All(writes.Where(static write => write.IsCompleted), static write => Assert.Equal(RejectionReason.Overloaded, Assert.IsType<Rejected>(PumpGroup.Done(write).Result).Reason));
    }

    [Fact]
    public void A_snapshot_that_is_complete_while_the_follower_writes_is_installed_after_that()
    {
        using var group = new PumpGroup(options: new() { CompactAfterBytes = 3_000, KeepEntries = 4, SnapshotChunkBytes = 500 }, nodeOptions: Meanwhile);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        var slow = group.Followers[0];
        var hold = slow.Disk.HoldFlushes();
        for (var i = 1UL; i <= 80; i++)
        {
            Assert.IsType<Applied>(group.Put(leader, session, i, $"k{i % 5}", new string('x', 600)));
        }

        group.Tick(3);
        Assert.Contains(group.Network.Sent, static packet => packet.Chunk is not null);
        hold.Dispose();
        slow.Scheduler.RunUntil(() => slow.Disk.PendingCount == 0 && !slow.Scheduler.IsIdle);
        group.Tick(40);
        Assert.False(slow.Pump!.Completion.IsCompleted);
        Assert.Equal(leader.Pump!.Status.Applied, slow.Pump.Status.Applied);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_does_not_wait_for_what_followers_write_unless_their_stores_must_ask_who_is_the_newest(bool storesKnow)
    {
        using var group = new PumpGroup(
            nodeOptions: Meanwhile, canBeReadAnywhere: storesKnow);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        Assert.IsType<Applied>(group.Put(leader, session, 1, "k", "before"));
        IDisposable[] holds = [.. group.Followers.Select(static follower => follower.Disk.HoldFlushes())];
        var write = PumpGroup.Propose(leader, Writes.Put(session, 2, "k", "after"));
        var read = PumpGroup.Read(leader, "k");
        group.Run();
        Assert.Equal(storesKnow, read.IsCompleted);
        Assert.True(!storesKnow || PumpGroup.Done(read) == "before", "the write has not happened yet");
        Assert.False(write.IsCompleted);
        foreach (var (follower, hold) in group.Followers.Zip(holds))
        {
            hold.Dispose();
            follower.Scheduler.RunUntil(() => follower.Disk.PendingCount == 0 && !follower.Scheduler.IsIdle);
        }

        Assert.IsType<Applied>(group.Settled(write).Result);
        Assert.NotNull(PumpGroup.Done(read));
    }

    [Fact]
    public void Followers_that_were_replaced_confirm_no_leader_before_their_write_fails()
    {
        using var group = new PumpGroup(nodeOptions: Meanwhile);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        foreach (var follower in group.Followers)
        {
            PumpGroup.Take(follower.Store.OpenAsync(follower.Name, null));
        }

        group.Network.Sent.Clear();
        PumpGroup.Propose(leader, Writes.Put(session, 1, "k", "v"));
        var read = PumpGroup.Read(leader, "k");
        group.Run();
        Assert.Contains(group.Network.Sent, static packet => packet.Message is HeartbeatRequest);
        Assert.DoesNotContain(group.Network.Sent, static packet => packet.Message is HeartbeatResponse);
        Assert.False(read.IsCompleted);
        Assert.All(group.Followers, static follower => Assert.Equal(PumpStopReason.Fenced, PumpGroup.StopOf(follower).Reason));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_crash_with_the_flush_held_loses_nothing_that_was_acknowledged(int survivingWrites)
    {
        using var group = new PumpGroup();
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        Assert.IsType<Applied>(group.Put(leader, session, 1, "acknowledged", "1"));

        IDisposable[] holds = [.. group.Replicas.Select(static r => r.Disk.HoldFlushes())];
        var open = PumpGroup.Propose(leader, Writes.Put(session, 2, "open", "2"));
        group.Run();
        foreach (var replica in group.Replicas)
        {
            PumpGroup.Crash(replica, survivingWrites);
        }

        foreach (var hold in holds)
        {
            hold.Dispose();
        }

        Assert.IsType<Unknown>(PumpGroup.Done(open).Result);
        RestartAll(group);
        leader = group.ElectLeader();
        Assert.Equal("1", group.ReadNow(leader, "acknowledged"));
        Assert.True(survivingWrites > 0 || group.ReadNow(leader, "open") is null, "what reached no disk cannot be there");
    }

    [Fact]
    public void A_restart_of_all_three_from_their_disks_keeps_every_acknowledged_write_and_every_session()
    {
        using var group = new PumpGroup();
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        WriteResult last = null!;
        for (var i = 1UL; i <= 50; i++)
        {
            Assert.IsType<Applied>(last = group.Put(leader, session, i, $"k{i}", $"v{i}"));
        }

        foreach (var replica in group.Replicas)
        {
            PumpGroup.Crash(replica);
        }

        RestartAll(group);
        leader = group.ElectLeader();
        for (var i = 1; i <= 50; i++)
        {
            Assert.Equal($"v{i}", group.ReadNow(leader, $"k{i}"));
        }

        Assert.Equal(last, group.Put(leader, session, 50, "k50", "a retry with other bytes changes nothing"));
        Assert.Equal("v50", group.ReadNow(leader, "k50"));
    }

    [Fact]
    public void A_restarted_replica_gives_no_vote_for_one_election_timeout()
    {
        using var group = new PumpGroup();
        group.ElectLeader();
        foreach (var replica in group.Replicas)
        {
            PumpGroup.Crash(replica);
        }

        RestartAll(group);
        group.Network.Sent.Clear();
        group.Tick(9);
        Assert.DoesNotContain(group.Network.Sent, static p => p.Message is VoteResponse { Granted: true } or VoteRequest or PreVoteResponse { Granted: true });
        group.ElectLeader();
    }

    private static void RestartAll(PumpGroup group)
    {
        foreach (var replica in group.Replicas)
        {
            group.Start(replica);
        }
    }

    private static void Release(IEnumerable<IDisposable> holds, IEnumerable<Replica> replicas)
    {
        foreach (var hold in holds)
        {
            hold.Dispose();
        }

        foreach (var replica in replicas)
        {
            replica.Scheduler.RunUntil(() => replica.Disk.PendingCount == 0 && !replica.Scheduler.IsIdle);
        }
    }
}
