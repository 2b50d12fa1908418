using static MultiDc.Raft.Tests.Subject;

namespace MultiDc.Raft.Tests;

/// <summary>Reads at followers, and commit offers.</summary>
public sealed class FollowerAnswerTests
{
    [Fact]
    public void An_answer_confirms_only_the_reads_that_came_before_its_request()
    {
        var follower = Follower();
        var first = Ask(follower, read: 1);
        Ask(follower, read: 2);

        follower.Step(AnswerTo(first, index: 1));

        Assert.Equal([new ReadState(new(1), new(1))], follower.NextReady()!.ReadStates);
    }

    [Fact]
    public void The_answer_to_a_request_from_before_a_restart_confirms_nothing()
    {
        var follower = Follower();
        var before = Ask(follower, read: 1);
        follower.Restart();
        follower.Answer(Append(from: 2, term: 2, At(2, 1), "", commit: 1));
        Ask(follower, read: 1);

        follower.Step(AnswerTo(before, index: 1));

        Assert.Null(follower.NextReady());
    }

    [Fact]
    public void A_read_without_an_answer_is_lost_although_the_leader_lives()
    {
        var follower = Follower();
        Ask(follower, read: 1);

        follower.Tick(T - 1);
        follower.Answer(Append(from: 2, term: 2, At(2, 1), "", commit: 1));
        follower.Tick();

        Assert.Equal([new ReadRequestId(1)], follower.NextReady()!.ReadsLost);
    }

    [Fact]
    public void A_followers_request_confirms_none_of_the_leaders_own_reads()
    {
        var leader = new Subject().LeadCommitted();
        leader.Node.ReadIndex(new(1));
        leader.Messages();

        leader.Step(new ReadIndexRequest(Id(2), Id(1), leader.Node.Term, 7));

        var ready = leader.NextReady()!;
        Assert.Equal(new(1), Assert.Single(ready.AllMessages().OfType<ReadIndexResponse>()).Index);
        Assert.Empty(ready.ReadStates);
    }

    [Theory]
    [InlineData("five voters")]
    [InlineData("learner")]
    [InlineData("witness")]
    public void A_member_that_is_no_quorum_with_the_leader_gets_neither_a_read_index_nor_an_offer(string group)
    {
        var leader = new Subject(configuration: group switch
        {
            "learner" => Voters(1, 3, 4) with { Learners = [Id(2)] },
            "witness" => Voters(1, 2, 3) with { Witnesses = [Id(2)] },
            _ => Voters(1, 2, 3, 4, 5),
        }).LeadCommitted();

        AssertNoReadIndexOrOfferForNode2(leader);
    }

    [Theory]
    [InlineData("uncommitted")]
    [InlineData("joint")]
    public void During_a_membership_change_a_follower_gets_neither_a_read_index_nor_an_offer(string configuration)
    {
        var leader = new Subject().LeadCommitted();
        if (configuration == "joint")
        {
            ConfigurationChange[] removal = [new(ConfigurationChangeKind.Remove, Id(2))];
            Assert.True(leader.Node.ProposeConfiguration(removal, ConfigurationTransition.JointExplicit).Accepted);
            leader.Messages();
            leader.Step(leader.Accepted(from: 2, match: 2), leader.Accepted(from: 3, match: 2));
            Assert.Equal(new(2), leader.Node.Commit);
        }
        else
        {
            ConfigurationChange[] removal = [new(ConfigurationChangeKind.Remove, Id(3))];
            Assert.True(leader.Node.ProposeConfiguration(removal, ConfigurationTransition.Auto).Accepted);
        }

        leader.Messages();
        AssertNoReadIndexOrOfferForNode2(leader);
    }

    [Fact]
    public void A_follower_commits_an_offered_entry_only_after_its_own_flush()
    {
        var follower = Follower();

        follower.Step(Append(from: 2, term: 2, At(2, 1), "2/2", commit: 1), new CommitOffer(Id(2), Id(1), new(2), new(2)));
        Assert.Equal(new(1), follower.Node.Commit);

        follower.Messages();
        Assert.Equal(new(2), follower.Node.Applied);
    }

    [Fact]
    public void An_offer_commits_no_entry_of_another_term()
    {
        var follower = new Subject(term: 1, log: "1/1 1/2");

        follower.Step(new CommitOffer(Id(2), Id(1), new(2), new(2)));
        follower.Answer(Append(from: 3, term: 3, At(1, 1), "3/2"));

        Assert.Equal(LogIndex.Zero, follower.Node.Commit);
    }

    private static Subject Follower()
    {
        var follower = new Subject(random: new SeededRandomSource(1));
        follower.Answer(Append(from: 2, term: 2, EntryId.Zero, "2/1", commit: 1));
        return follower;
    }

    private static ReadIndexRequest Ask(Subject follower, ulong read)
    {
        Assert.Equal(ProposalRefusal.None, follower.Node.ReadIndexAtAnyVoter(new(read)));
        return Assert.IsType<ReadIndexRequest>(Assert.Single(follower.Messages()));
    }

    private static ReadIndexResponse AnswerTo(ReadIndexRequest request, ulong index) =>
        new(request.To, request.From, request.Term, request.Number, new(index));

    private static void AssertNoReadIndexOrOfferForNode2(Subject leader)
    {
        leader.Node.Propose(new byte[1]);
        leader.Node.OfferCommitTo(Id(2));
        leader.Step(new ReadIndexRequest(Id(2), Id(1), leader.Node.Term, 7));

        var sent = leader.Messages();
        Assert.Equal(LogIndex.Zero, Assert.Single(sent.OfType<ReadIndexResponse>()).Index);
        Assert.DoesNotContain(sent, message => message is CommitOffer offer && offer.Index > leader.Node.Commit);
    }
}
