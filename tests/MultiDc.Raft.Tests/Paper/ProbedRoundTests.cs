using static MultiDc.Raft.Tests.Subject;

namespace MultiDc.Raft.Tests;

/// <summary>Rounds for reads whose heartbeats the host replaces by probes (§6.4).</summary>
public sealed class ProbedRoundTests
{
    [Fact]
    public void A_majority_of_probes_confirms_the_reads_that_came_before_their_round()
    {
        var leader = Leader(size: 5);
        var round = Begin(leader, read: 1)!;
        Assert.Equal([Id(2), Id(3)], round.Followers);
        Assert.NotNull(Begin(leader, read: 2));
        Assert.Empty(leader.Messages());

        leader.Node.ReportProbe(round, Id(2), isConfirmed: true);
        Assert.Null(leader.NextReady());
        leader.Node.ReportProbe(round, Id(3), isConfirmed: true);
        Assert.Equal([new ReadState(new(1), new(1))], leader.NextReady()!.ReadStates);
    }

    [Fact]
    public void A_probe_that_confirms_nothing_is_followed_by_heartbeats_to_all()
    {
        var leader = Leader();
        leader.Node.ReportProbe(Begin(leader, read: 1)!, Id(2), isConfirmed: false);
        var ready = leader.NextReady()!;
        Assert.Empty(ready.ReadStates);
        Assert.Equal([Id(2), Id(3)], ready.Messages.Cast<HeartbeatRequest>().Select(static heartbeat => heartbeat.To));
    }

    [Fact]
    public void A_probe_of_an_earlier_leadership_confirms_nothing()
    {
        var leader = Leader();
        var earlier = Begin(leader, read: 1)!;
        leader.Answer(new HeartbeatResponse(Id(2), Id(1), leader.Node.Term.Next(), 0));
        Assert.Equal(earlier.Number, Begin(Lead(leader), read: 2)!.Number);

        leader.Node.ReportProbe(earlier, Id(2), isConfirmed: true);
        Assert.Null(leader.NextReady());
    }

    [Fact]
    public void Probes_do_not_keep_a_leader_whose_followers_are_silent()
    {
        var leader = Leader();
        for (var ticks = 0UL; ticks < T; ticks++)
        {
            leader.Node.ReportProbe(Begin(leader, read: ticks)!, Id(2), isConfirmed: true);
            leader.Tick();
            leader.Messages();
        }

        Assert.Equal(RaftRole.Follower, leader.Node.Role);
    }

    [Fact]
    public void Heartbeats_are_sent_if_a_follower_cannot_be_probed_or_one_is_due_or_the_configuration_is_joint()
    {
        var leader = Leader(size: 5);
        leader.Node.ReadIndex(new(1));
        Assert.Null(leader.Node.BeginProbedRound(static follower => follower == Id(2)));
        Assert.Equal(2, leader.Messages().Count);

        leader.Tick();
        Assert.Null(Begin(leader, read: 2));
        Assert.Equal(4, leader.Messages().Count);

        Assert.Null(Begin(Leader(configuration: Voters(1, 2, 3) with { OutgoingVoters = [Id(1), Id(4), Id(5)] }), read: 1));
    }

    private static Subject Leader(int size = 3, GroupConfiguration? configuration = null) =>
        Lead(new(size, options: static options => options with { AskQuickestForReads = true }, configuration: configuration));

    // The followers answer a round in the order of their ids.
    private static Subject Lead(Subject subject)
    {
        subject.LeadCommitted().Tick();
        foreach (var heartbeat in subject.Messages().OfType<HeartbeatRequest>())
        {
            subject.Answer(subject.Heard(heartbeat.To.Value, heartbeat.Round));
        }

        return subject;
    }

    private static ProbedRound? Begin(Subject leader, ulong read)
    {
        Assert.Equal(ProposalRefusal.None, leader.Node.ReadIndex(new(read)));
        return leader.Node.BeginProbedRound(static _ => true);
    }
}
