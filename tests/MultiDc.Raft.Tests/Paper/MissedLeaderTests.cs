using static MultiDc.Raft.Tests.Subject;

namespace MultiDc.Raft.Tests.Paper;

/// <summary>A leader is gone: nothing that comes late makes the others wait longer for the next.</summary>
public sealed class MissedLeaderTests
{
    [Fact]
    public void Votes_that_come_when_the_candidate_has_begun_to_ask_anew_still_count()
    {
        var subject = new Subject();
        subject.Tick(T);
        subject.Step(new PreVoteResponse(Id(3), Id(1), new Term(1), Granted: true));
        subject.Messages();
        subject.Tick(T);
        Assert.Equal((RaftRole.PreCandidate, new Term(1)), (subject.Node.Role, subject.Node.Term));
        subject.Step(new VoteResponse(Id(2), Id(1), new Term(1), Granted: false));
        Assert.Equal(RaftRole.PreCandidate, subject.Node.Role);
        subject.Step(new VoteResponse(Id(3), Id(1), new Term(1), Granted: true));
        Assert.Equal((RaftRole.Leader, new Term(1)), (subject.Node.Role, subject.Node.Term));
    }

    [Fact]
    public void Election_timers_double_with_each_term_without_a_leader_until_one_is_heard()
    {
        var subject = new Subject(options: static options => options with { BackOffElections = true });
        var waits = new List<int>();
        for (var term = 1UL; term <= 6; term++)
        {
            subject.Answer(new VoteRequest(Id(2), Id(1), new Term(term), At(0, 0), LeadershipTransfer: false));
            waits.Add(TicksUntilCampaign());
        }

        subject.Answer(new HeartbeatRequest(Id(2), Id(1), new Term(6), LogIndex.Zero, 1));
        waits.Add(TicksUntilCampaign());
        Assert.Equal([T, 2 * T, 4 * T, 8 * T, 16 * T, 16 * T, T], waits);

        int TicksUntilCampaign()
        {
            var ticks = 0;
            for (; subject.Node.Role == RaftRole.Follower; ticks++)
            {
                subject.Tick();
            }

            return ticks;
        }
    }

    [Fact]
    public void Votes_for_a_term_that_another_leads_count_no_more()
    {
        var subject = new Subject();
        subject.Tick(T);
        subject.Step(new PreVoteResponse(Id(3), Id(1), new Term(1), Granted: true));
        subject.Messages();
        subject.Step(new HeartbeatRequest(Id(2), Id(1), new Term(1), LogIndex.Zero, 1));
        subject.Tick(2 * T);
        Assert.Equal((RaftRole.PreCandidate, new Term(1)), (subject.Node.Role, subject.Node.Term));
        subject.Step(new VoteResponse(Id(3), Id(1), new Term(1), Granted: true));
        Assert.Equal(RaftRole.PreCandidate, subject.Node.Role);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_pre_vote_that_was_refused_because_a_leader_was_heard_is_granted_when_it_is_missed(bool isSaidToBeGone)
    {
        var subject = new Subject(random: new Longest());
        subject.Step(new HeartbeatRequest(Id(2), Id(1), new Term(1), LogIndex.Zero, 1));
        Assert.Equal(["1->3 PreVoteResponse term=1 refused"], subject.Answer(new PreVoteRequest(Id(3), Id(1), new Term(2), At(0, 0))));
        if (isSaidToBeGone)
        {
            subject.Node.ForgetLeader();
        }
        else
        {
            subject.Tick(T - 1);
            Assert.Empty(subject.Said());
            subject.Tick();
        }

        Assert.Equal(["1->3 PreVoteResponse term=2 granted"], subject.Said());
        subject.Tick();
        Assert.Empty(subject.Said());
    }

    [Fact]
    public void A_pre_vote_that_was_refused_is_not_granted_later_when_the_leader_was_heard_again()
    {
        var subject = new Subject(random: new Longest());
        subject.Step(new HeartbeatRequest(Id(2), Id(1), new Term(1), LogIndex.Zero, 1));
        subject.Answer(new PreVoteRequest(Id(3), Id(1), new Term(2), At(0, 0)));
        subject.Answer(new HeartbeatRequest(Id(2), Id(1), new Term(1), LogIndex.Zero, 2));
        subject.Tick(T);
        Assert.Empty(subject.Said());
    }

    [Fact]
    public void What_a_forgotten_leader_had_sent_before_holds_and_is_no_sign_of_life()
    {
        var subject = new Subject(random: new Longest());
        subject.Step(new HeartbeatRequest(Id(2), Id(1), new Term(1), LogIndex.Zero, 1));
        subject.Messages();
        subject.Node.ForgetLeader();
        Assert.Equal(["1->2 AppendAccepted term=1 match=1"], subject.Answer(Subject.Append(2, 1, EntryId.Zero, "1/1")));
        subject.Answer(new QuiesceRequest(Id(2), Id(1), new Term(1), At(1, 1), 2));
        Assert.False(subject.Node.IsQuiesced);
        subject.Tick(T / 4);
        Assert.Equal(RaftRole.PreCandidate, subject.Node.Role);
    }

    [Fact]
    public void A_slow_leader_is_not_followed_again_between_a_pre_vote_and_its_vote()
    {
        var subject = AboutToFollowSlowLeaderAgain();
        subject.Answer(new PreVoteRequest(Id(3), Id(1), new Term(2), At(0, 0)));
        subject.Tick(2);
        subject.Answer(new HeartbeatRequest(Id(2), Id(1), new Term(1), LogIndex.Zero, 2));
        var answer = subject.Answer(new VoteRequest(Id(3), Id(1), new Term(2), At(0, 0), LeadershipTransfer: false));
        Assert.Equal(["1->3 VoteResponse term=2 granted"], answer);
    }

    [Fact]
    public void A_replica_that_keeps_asking_for_pre_votes_delays_the_return_to_a_slow_leader_only_once()
    {
        var subject = AboutToFollowSlowLeaderAgain();
        for (var tick = 0; tick < T / 2; tick++)
        {
            subject.Answer(new HeartbeatRequest(Id(2), Id(1), new Term(1), LogIndex.Zero, 2));
            Assert.True(subject.Node.Leader.IsNone);
            subject.Answer(new PreVoteRequest(Id(3), Id(1), new Term(2), At(0, 0)));
            subject.Tick();
        }

        subject.Answer(new HeartbeatRequest(Id(2), Id(1), new Term(1), LogIndex.Zero, 3));
        Assert.Equal(Id(2), subject.Node.Leader);
    }

    private static Subject AboutToFollowSlowLeaderAgain()
    {
        var subject = new Subject(random: new Longest());
        subject.Step(new HeartbeatRequest(Id(2), Id(1), new Term(1), LogIndex.Zero, 1));
        subject.Node.ForgetSlowLeader();
        subject.Tick(T - 1);
        subject.Messages();
        return subject;
    }
}
