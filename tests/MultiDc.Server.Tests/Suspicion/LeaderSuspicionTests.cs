using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Tests.Replication;

namespace MultiDc.Server.Tests.Suspicion;

/// <summary>Time is counted in ticks. The election timeout is long here, so that only a suspicion can be quicker.</summary>
public sealed class LeaderSuspicionTests
{
    private const int Timeout = 30;
    private static readonly RaftNodeOptions Node = PumpGroup.PlainNode with { ElectionTimeoutTicks = Timeout };
    private static readonly RaftNodeOptions LeasingNode = Node with { Lease = new() { TickNanoseconds = 50_000_000 } };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_silent_leader_is_replaced_before_the_election_timeout_only_if_its_datacenter_is_suspected(bool isSuspected)
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var followers = group.Followers;
        group.Network.CutOff.Add(leader.Address.Datacenter);
        Suspect(isSuspected ? followers : [], leader);
        group.Tick(Timeout - 3);
        Assert.Equal(isSuspected, followers.Contains(group.Leader));
    }

    [Fact]
    public void A_leader_that_is_heard_stays_although_another_silo_of_its_datacenter_is_suspected()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        Suspect(group.Followers, leader);
        group.Tick(10 * Timeout);
        Assert.Same(leader, group.Leader);
        Assert.DoesNotContain(group.Network.Sent, parcel => parcel.Message is PreVoteRequest { Term.Value: > 1 });
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_degraded_leader_hands_over_to_the_fittest_follower(int doubtful)
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var followers = group.Followers;
        followers[doubtful].Suspicions.Fitness = Fitness.Doubtful;
        group.Tick(4);
        leader.Suspicions.Fitness = Fitness.Degraded;
        group.Tick(4);
        Assert.Same(followers[1 - doubtful], group.Leader);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_stopping_leader_hands_over_to_the_fittest_follower(int degraded)
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var followers = group.Followers;
        followers[degraded].Suspicions.Fitness = Fitness.Degraded;
        group.Tick(4);

        Stop(leader);
        group.Run();

        Assert.Same(followers[1 - degraded], group.Leader);
    }

    [Fact]
    public void A_degraded_successor_does_not_hand_the_leadership_back_to_a_stopping_silo()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var term = leader.Pump!.Status.Term;
        Array.ForEach(group.Followers, static follower => follower.Suspicions.Fitness = Fitness.Degraded);
        group.Tick(4);

        Stop(leader);
        group.Tick(5 * Timeout);

        Assert.Equal(term.Next(), group.Leader.Pump!.Status.Term);
        Assert.DoesNotContain(group.Network.Sent, parcel => parcel.Message is TimeoutNowRequest && parcel.Message.To == leader.Id);
    }

    [Fact]
    public void A_stopping_silo_declines_a_handover_from_a_leader_that_does_not_know_yet()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var stopping = group.Followers[0];
        Stop(stopping);

        _ = leader.Pump!.TransferLeadershipAsync(stopping.Id);
        group.Tick(2 * Timeout);

        Assert.Contains(group.Network.Sent, static parcel => parcel.Message is TimeoutNowRequest);
        Assert.Same(leader, group.Leader);
        Assert.IsType<Applied>(group.Put(leader, group.OpenSession(leader), 1, "k", "v"));
    }

    [Fact]
    public void A_stopping_silo_does_not_leave_its_degraded_successor()
    {
        using var group = new PumpGroup(nodeOptions: Node, witnesses: 1, hasSuspicions: true);
        var leader = group.ElectLeader();
        group.Followers[0].Suspicions.Fitness = Fitness.Degraded;
        group.Tick(4);

        Stop(leader);
        group.Tick(4);

        var successor = group.Leader.Address.Place;
        Assert.NotEqual(leader.Address.Place, successor);
        for (var tick = 0; tick < 2 * Timeout; tick++)
        {
            group.Tick(1);
            Assert.Equal(successor, leader.Pump!.Status.Leader);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_stopping_leader_prefers_a_degraded_follower_to_one_that_is_stopping_too(int stopping)
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var followers = group.Followers;
        Stop(followers[stopping]);
        followers[1 - stopping].Suspicions.Fitness = Fitness.Degraded;
        group.Tick(4);

        Stop(leader);
        group.Run();

        Assert.Same(followers[1 - stopping], group.Leader);
    }

    [Fact]
    public void A_replica_that_is_elected_while_its_silo_stops_hands_over()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();

        // The silo's own request for a handover came when this replica was still a candidate.
        leader.Suspicions.Fitness = Fitness.Stopping;
        group.Tick(4);

        Assert.NotSame(leader, group.Leader);
    }

    [Fact]
    public void A_degraded_leader_whose_handover_fails_is_replaced_although_it_is_heard()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        group.Network.Rule = static parcel => parcel.Message is TimeoutNowRequest ? Fate.Drop : Fate.Deliver;
        leader.Suspicions.Fitness = Fitness.Degraded;
        group.Tick(2 * Timeout);
        Assert.NotSame(leader, group.Leader);
    }

    [Fact]
    public void Followers_that_find_their_leader_slow_take_no_entries_so_that_their_logs_stand_still()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var (session, followers) = (group.OpenSession(leader), group.Followers);
        group.Network.Rule = static parcel =>
            parcel.Message is PreVoteResponse { Granted: true } or TimeoutNowRequest ? Fate.Hold : Fate.Deliver;
        leader.Suspicions.Fitness = Fitness.Degraded;
        group.Tick(Timeout + 10);
        var write = PumpGroup.Propose(leader, Writes.Put(session, 1, "k", "v"));
        group.Tick(10);
        Assert.False(write.IsCompleted);
        Assert.All(followers, follower => Assert.True(follower.Pump!.Status.Last < leader.Pump!.Status.Last));
    }

    [Fact]
    public void A_follower_that_alone_finds_its_leader_slow_causes_no_election_and_follows_again()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var (term, doubter) = (leader.Pump!.Status.Term, group.Followers[0]);
        group.Network.Rule = static parcel => parcel.Message is TimeoutNowRequest ? Fate.Drop : Fate.Deliver;
        leader.Suspicions.Fitness = group.Followers[1].Suspicions.Fitness = Fitness.Degraded;
        group.Tick(Timeout + 10);
        Assert.Null(doubter.Pump!.Status.Leader);
        group.Tick(2 * Timeout);
        Assert.Equal((term, leader.Address.Place), (doubter.Pump.Status.Term, doubter.Pump.Status.Leader));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_replica_on_a_recovering_silo_campaigns_last(int recovering)
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var followers = group.Followers;
        followers[recovering].Suspicions.Fitness = Fitness.Doubtful;
        PumpGroup.Crash(leader);
        Assert.Same(followers[1 - recovering], group.ElectLeader());
    }

    [Fact]
    public void A_degraded_replica_leads_if_nobody_else_can()
    {
        using var group = new PumpGroup(nodeOptions: Node, witnesses: 1, hasSuspicions: true);
        var leader = group.ElectLeader();
        var last = group.Followers[0];
        last.Suspicions.Fitness = Fitness.Degraded;
        PumpGroup.Crash(leader);
        Assert.Same(last, group.ElectLeader());
        group.Tick(10 * Timeout);
        Assert.IsType<Applied>(group.Put(last, group.OpenSession(last), 1, "k", "v"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_witness_stands_in_after_one_election_timeout_only_for_a_degraded_follower(bool isDegraded)
    {
        using var group = new PumpGroup(nodeOptions: Node, witnesses: 1, hasSuspicions: true);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        group.Followers[0].Suspicions.Fitness = isDegraded ? Fitness.Degraded : Fitness.Doubtful;
        group.Tick(4);

        // It still answers heartbeats, as a follower with a slow disk does.
        var slow = group.Followers[0].Id;
        group.Network.Rule = parcel => parcel.Message is AppendAccepted accepted && accepted.From == slow ? Fate.Drop : Fate.Deliver;
        var write = PumpGroup.Propose(leader, Writes.Put(session, 1, "k", "v"));
        group.Tick(Timeout - 2);
        Assert.False(write.IsCompleted, "violation: a write that is in only one datacenter was acknowledged");
        group.Tick(6);
        Assert.Equal(isDegraded, write.IsCompleted);
    }

    [Theory]
    [InlineData(1_000, true)]
    [InlineData(100_000, false)]
    public void A_witness_stands_in_for_a_healthy_follower_only_if_a_small_backlog_waits_for_three_timeouts(int bytes, bool standsIn)
    {
        using var group = new PumpGroup(nodeOptions: Node, witnesses: 1, hasSuspicions: true);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        var slow = group.Followers[0].Id;
        group.Network.Rule = parcel => parcel.Message is AppendAccepted accepted && accepted.From == slow ? Fate.Drop : Fate.Deliver;
        var write = PumpGroup.Propose(leader, Writes.Put(session, 1, "k", new('v', bytes)));
        group.Tick((3 * Timeout) - 2);
        Assert.False(write.IsCompleted, "violation: a write that is in only one datacenter was acknowledged");
        group.Tick(Timeout);
        Assert.Equal(standsIn, write.IsCompleted);
    }

    [Fact]
    public void A_witness_that_stands_in_for_the_only_successor_keeps_following_a_degraded_leader()
    {
        using var group = new PumpGroup(nodeOptions: LeasingNode, witnesses: 1, hasSuspicions: true);
        var leader = group.ElectLeader();
        var term = leader.Pump!.Status.Term;
        CommitWithoutSuccessor(group);
        leader.Suspicions.Fitness = Fitness.Degraded;
        group.Tick(6 * Timeout);
        Assert.Equal((term, leader.Address.Place), (leader.Pump.Status.Term, leader.Pump.Status.Leader));
    }

    [Fact]
    public void The_only_successor_stops_ignoring_a_slow_leader_when_it_lacks_committed_entries()
    {
        using var group = new PumpGroup(nodeOptions: LeasingNode, witnesses: 1, hasSuspicions: true);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        var successor = group.Followers[0];
        successor.Suspicions.Congested.Add(leader.Address.Datacenter);
        group.Tick(Timeout + 5);
        group.Put(leader, session, 1, "k", "v");
        group.Put(leader, session, 2, "k", "v");
        group.Tick(Timeout / 2);
        Assert.Equal(leader.Pump!.Status.Last, successor.Pump!.Status.Last);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Followers_replace_a_leader_behind_a_congested_network_without_its_help(bool hasLeases)
    {
        using var group = NewGroup(hasLeases ? LeasingNode : Node);
        var leader = group.ElectLeader();
        var followers = group.Followers;
        Array.ForEach(followers, follower => follower.Suspicions.Congested.Add(leader.Address.Datacenter));
        if (hasLeases)
        {
            group.Tick(Timeout - 3);
            Assert.Same(leader, group.Leader);
        }

        group.Tick(Timeout + 10);
        Assert.Contains(group.Leader, followers);
    }

    [Fact]
    public void Followers_that_give_leases_keep_their_promise()
    {
        using var group = NewGroup(LeasingNode);
        var leader = group.ElectLeader();
        Suspect(group.Followers, leader);
        group.Network.CutOff.Add(leader.Address.Datacenter);
        group.Tick(Timeout - 3);
        Assert.Same(leader, group.Leader);
    }

    [Fact]
    public void A_leader_whose_handover_has_failed_accepts_writes_before_it_tries_again()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var session = group.OpenSession(leader);
        group.Network.Rule = static parcel => parcel.Message is TimeoutNowRequest ? Fate.Drop : Fate.Deliver;

        // A degraded follower does not leave its leader, so these two remain a majority.
        leader.Suspicions.Fitness = group.Followers[1].Suspicions.Fitness = Fitness.Degraded;
        group.Tick(2 * Timeout);

        Assert.IsType<Applied>(group.Put(leader, session, 1, "k", "v"));
    }

    [Fact]
    public void A_leader_stays_if_all_silos_are_degraded()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var term = leader.Pump!.Status.Term;
        Array.ForEach(group.Followers, static follower => follower.Suspicions.Fitness = Fitness.Degraded);
        group.Tick(4);
        leader.Suspicions.Fitness = Fitness.Degraded;
        group.Tick(20 * Timeout);
        Assert.Equal(term, group.Leader.Pump!.Status.Term);
    }

    [Fact]
    public void The_leadership_returns_to_a_preferred_datacenter_only_after_its_probation()
    {
        using var group = NewGroup(Node, options: new() { PreferredLeaders = [GroupMembers.TagOf(new("b"))] });
        group.ElectLeader();
        group.Tick(8 * Timeout);
        var (preferred, others) = (group.Leader, group.Followers);
        preferred.Suspicions.Fitness = Fitness.Degraded;
        group.Tick(Timeout);
        preferred.Suspicions.Fitness = Fitness.Doubtful;
        group.Tick(20 * Timeout);
        Assert.Contains(group.Leader, others);
        preferred.Suspicions.Fitness = Fitness.Healthy;
        group.Tick(Timeout);
        Assert.Equal("b", group.Leader.Address.Datacenter.Value);
    }

    private static PumpGroup NewGroup(RaftNodeOptions node, ReplicaPumpOptions? options = null) =>
        new(nodeOptions: node, options: options, hasSuspicions: true);

    // What a silo does first when it stops gracefully.
    private static void Stop(Replica replica)
    {
        replica.Suspicions.Fitness = Fitness.Stopping;
        _ = replica.Pump!.HandOverLeadershipAsync();
    }

    private static void CommitWithoutSuccessor(PumpGroup group)
    {
        var leader = group.Leader;
        var session = group.OpenSession(leader);
        group.Network.CutOff.Add(group.Followers[0].Address.Datacenter);
        group.Tick(2 * Timeout);
        Assert.IsType<Applied>(group.Put(leader, session, 1, "k", "v"));
    }

    private static void Suspect(Replica[] by, Replica suspected) =>
        Array.ForEach(by, replica => replica.Suspicions.Suspected.Add(suspected.Address.Datacenter));
}
