using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Tests.Replication;

namespace MultiDc.Server.Tests.Suspicion;

/// <summary>Time is counted in ticks. The election timeout is long here, so that only a suspicion can be quicker.</summary>
public sealed class LeaderSuspicionTests
{
    private const int Timeout = 30;
    private static readonly RaftNodeOptions Node = PumpGroup.PlainNode with { ElectionTimeoutTicks = Timeout };

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_silent_leader_is_replaced_before_the_election_timeout_only_if_its_datacenter_is_suspected(bool isSuspected)
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var followers = group.Followers;
        group.Network.CutOff.Add(leader.Address.Datacenter);
        Suspect(isSuspected ? followers : [], leader, limp: 0);
        group.Tick(Timeout - 3);
        Assert.Equal(isSuspected, followers.Contains(group.Leader));
    }

    [Fact]
    public void A_leader_that_is_heard_stays_although_another_silo_of_its_datacenter_is_suspected()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        Suspect(group.Followers, leader, limp: 0);
        group.Tick(10 * Timeout);
        Assert.Same(leader, group.Leader);
        Assert.DoesNotContain(group.Network.Sent, parcel => parcel.Message is PreVoteRequest { Term.Value: > 1 });
    }

    [Fact]
    public void A_leader_that_limps_for_both_followers_is_replaced_although_it_is_heard()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        Suspect(group.Followers, leader, limp: 1);
        group.Tick(Timeout - 3);
        Assert.NotSame(leader, group.Leader);
    }

    [Fact]
    public void Followers_that_find_their_leader_slow_take_no_entries_so_that_their_logs_stand_still()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var (session, followers) = (group.OpenSession(leader), group.Followers);
        group.Network.Rule = static parcel => parcel.Message is PreVoteResponse { Granted: true } ? Fate.Hold : Fate.Deliver;
        Suspect(followers, leader, limp: 1);
        group.Tick(10);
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
        Suspect([doubter], leader, limp: 1);
        group.Tick(5);
        Assert.Null(doubter.Pump!.Status.Leader);
        group.Tick(2 * Timeout);
        Assert.Equal((term, leader.Address.Place), (doubter.Pump.Status.Term, doubter.Pump.Status.Leader));
    }

    [Fact]
    public void Followers_that_give_leases_keep_their_promise()
    {
        using var group = NewGroup(Node with { Lease = new() { TickNanoseconds = 50_000_000 } });
        var leader = group.ElectLeader();
        Suspect(group.Followers, leader, limp: 1);
        group.Network.CutOff.Add(leader.Address.Datacenter);
        group.Tick(Timeout - 3);
        Assert.Same(leader, group.Leader);
    }

    [Fact]
    public void A_limping_leader_hands_over_once_even_if_all_links_are_slow()
    {
        using var group = NewGroup(Node);
        var leader = group.ElectLeader();
        var term = leader.Pump!.Status.Term;
        foreach (var replica in group.Replicas)
        {
            replica.Suspicions.OwnLimp = 1;
        }

        group.Tick(20 * Timeout);
        Assert.NotSame(leader, group.Leader);
        Assert.Equal(term.Next(), group.Leader.Pump!.Status.Term);
    }

    [Fact]
    public void The_leadership_returns_to_a_preferred_datacenter_only_when_it_limps_no_more()
    {
        using var group = NewGroup(Node, options: new() { PreferredLeaders = [GroupMembers.TagOf(new("b"))] });
        group.ElectLeader();
        group.Tick(8 * Timeout);
        var (preferred, others) = (group.Leader, group.Followers);
        Suspect(others, preferred, limp: 1);
        group.Tick(20 * Timeout);
        Assert.Contains(group.Leader, others);
        Array.ForEach(others, static replica => replica.Suspicions.Limps.Clear());
        group.Tick(Timeout);
        Assert.Equal("b", group.Leader.Address.Datacenter.Value);
    }

    private static PumpGroup NewGroup(RaftNodeOptions node, ReplicaPumpOptions? options = null) =>
        new(nodeOptions: node, options: options, hasSuspicions: true);

    private static void Suspect(Replica[] by, Replica suspected, long limp) =>
        Array.ForEach(by, replica => replica.Suspicions.Limps[suspected.Address.Datacenter] = limp);
}
