using static MultiDc.Raft.Tests.Subject;

namespace MultiDc.Raft.Tests;

public sealed class FollowersTests
{
    private readonly RaftLog log = new(new(EntryId.Zero, Voters(1, 2, 3)), Entries("1/1 1/2 2/3"));
    private readonly Followers followers;

    public FollowersTests() => followers = new(log, new() { Id = Id(1), ElectionTimeoutTicks = T, HeartbeatTicks = 1 });

    [Fact]
    public void The_leader_is_no_follower_and_counts_itself_in_a_quorum()
    {
        Assert.Equal([Id(2), Id(3)], followers.ById.Keys);
        Assert.Equal(LogIndex.Zero, followers.HeldByQuorum());
        followers[Id(3)].Accepted(new(2), LogIndex.Zero);
        Assert.Equal(new(2), followers.HeldByQuorum());
        followers[Id(2)].HeartbeatAnswered(4);
        Assert.Equal(4UL, followers.RoundConfirmedByQuorum(5));
    }

    [Fact]
    public void A_quorum_is_present_until_a_majority_has_been_silent_for_an_election_timeout()
    {
        for (var tick = 1; tick < T; tick++)
        {
            followers.Tick(1);
            Assert.Equal((true, tick < T - 1), (followers.IsQuorumPresent(), followers.StaysQuorumPresent()));
        }

        followers[Id(2)].Heard();
        followers.Tick(1);
        Assert.Equal((true, false), (followers.IsQuorumPresent(), followers.IsAway(Id(2))));
        Assert.True(followers.IsAway(Id(3)));
        Assert.False(followers.IsAway(Id(1)));
    }

    [Fact]
    public void Who_stays_a_member_keeps_its_progress_and_who_leaves_is_forgotten()
    {
        followers[Id(3)].Accepted(new(2), LogIndex.Zero);
        followers.Follow(Voters(1, 3, 4), new(4));
        Assert.Equal([Id(3), Id(4)], followers.ById.Keys);
        Assert.Equal((new LogIndex(2), new LogIndex(4)), (followers[Id(3)].Match, followers[Id(4)].Next));
        Assert.Null(followers.Find(Id(2)));
    }
}
