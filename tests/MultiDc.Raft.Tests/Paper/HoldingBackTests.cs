using static MultiDc.Raft.Tests.Subject;

namespace MultiDc.Raft.Tests;

/// <summary>Who gets entries at once and who later, with <see cref="RaftNodeOptions.AppendToQuickestFirst"/>.</summary>
public sealed class HoldingBackTests
{
    [Fact]
    public void Entries_go_at_once_to_no_more_followers_than_a_commit_needs_and_to_all_with_the_next_heartbeat()
    {
        var leader = NewThrifty();
        Assert.Equal(["2: 2", "4: 2"], AppendedAfterProposal(leader));
        leader.Step(leader.Accepted(2, 2), leader.Accepted(4, 2));
        Assert.Equal(new LogIndex(2), leader.Node.Commit);
        Assert.Equal(["2: 3", "4: 3"], AppendedAfterProposal(leader));

        // One of them fails. The next heartbeat brings all to all, and whoever answers that first is quickest from then on.
        leader.Step(leader.Accepted(2, 3));
        Assert.Equal(["3: 2 3", "5: 2 3"], AppendedAfter(leader, () => leader.Tick(2)));
        leader.Step(leader.Accepted(5, 3));
        Assert.Equal(new LogIndex(3), leader.Node.Commit);
        Assert.Equal(["2: 4", "5: 4"], AppendedAfterProposal(leader));
    }

    [Fact]
    public void A_race_is_told_once_when_all_have_answered_and_only_then_may_the_host_prefer_others()
    {
        var leader = new Subject(options: static same => same with
        {
            AppendToQuickestFirst = true, HeartbeatTicks = 2, TellCommitAtOnce = false,
        }).Lead();
        leader.Step(leader.Accepted(3, 1));
        Assert.Empty(leader.Node.TakeFollowersByQuickness());
        leader.Step(leader.Accepted(2, 1));
        Assert.Equal([Id(3), Id(2)], leader.Node.TakeFollowersByQuickness().ToArray());
        Assert.Empty(leader.Node.TakeFollowersByQuickness());
        leader.Messages();
        leader.Node.PreferFollowers([Id(2), Id(3)]);
        Assert.Equal(["2: 2"], AppendedAfterProposal(leader));

        // The preferred one fails in this group.
        Assert.Equal(["3: 2"], AppendedAfter(leader, () => leader.Tick(2)));
        leader.Step(leader.Accepted(3, 2));
        leader.Node.PreferFollowers([Id(2), Id(3)]);
        Assert.Empty(leader.Node.TakeFollowersByQuickness());
        Assert.Equal(["3: 3"], AppendedAfterProposal(leader));

        // It is no race if one has the entries before it begins.
        leader.Step(leader.Accepted(3, 3));
        Assert.Equal(["2: 3"], AppendedAfter(leader, () => leader.Tick(2)));
        leader.Step(leader.Accepted(2, 3));
        Assert.Empty(leader.Node.TakeFollowersByQuickness());
    }

    [Fact]
    public void Entries_that_fill_an_append_are_held_back_no_longer()
    {
        var leader = NewThrifty(static options => options with { MaxAppendBytes = 3 * Entries("1/1")[0].SizeBytes });
        Assert.Equal(["2: 2", "4: 2"], AppendedAfterProposal(leader));
        Assert.Equal(["2: 3", "4: 3"], AppendedAfterProposal(leader));
        Assert.Equal(["2: 4", "3: 2 3 4", "4: 4", "5: 2 3 4"], AppendedAfterProposal(leader));
        Assert.Equal(["2: 5", "4: 5"], AppendedAfterProposal(leader));
    }

    [Fact]
    public void Nothing_is_held_back_while_one_of_the_quickest_cannot_be_appended_to()
    {
        var leader = NewThrifty();
        leader.Node.ReportUnreachable(Id(4));
        Assert.Equal(["2: 2", "3: 2", "4: 2", "5: 2"], AppendedAfterProposal(leader));
    }

    [Fact]
    public void Nobody_is_held_back_who_must_hear_of_a_commit_soon_or_is_to_lead()
    {
        var leader = NewThrifty();
        AppendedAfterProposal(leader);
        leader.Step(leader.Accepted(2, 2), leader.Accepted(4, 2));
        Assert.Equal(["3: 2", "5: 2"], AppendedAfter(leader, leader.Node.TellCommit));
        Assert.Equal(["2: 3", "4: 3"], AppendedAfterProposal(leader));
        Assert.Equal(["3: 3", "5: 3"], AppendedAfter(leader, () => leader.Node.TransferLeadership(Id(5))));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Reads_all_the_time_do_not_put_off_what_is_held_back(bool lease)
    {
        var leader = new Subject(options: same => same with
        {
            AppendToQuickestFirst = true, AskQuickestForReads = true, HeartbeatTicks = 2, TellCommitAtOnce = false,
            Lease = lease ? new() { TickNanoseconds = 50_000_000, MaxDriftPpm = 500 } : null,
        }).Lead();
        leader.Step(leader.Accepted(2, 1), leader.Accepted(3, 1));
        leader.Messages();
        Assert.Equal(["2: 2"], AppendedAfterProposal(leader));

        // 2 is gone, and 3 answers each round when the next was opened.
        RaftMessage[] late = [];
        var appended = new List<LogIndex>();
        for (var i = 1UL; i <= 4; i++)
        {
            leader.Node.ReadIndex(new(i));
            var said = leader.Messages().Where(static message => message.To == Id(3)).ToArray();
            appended.AddRange(said.OfType<AppendRequest>().SelectMany(static append => append.Entries).Select(static entry => entry.Index));
            leader.Step(late);
            late = [.. said.OfType<HeartbeatRequest>().Select(heartbeat => leader.Heard(3, heartbeat.Round))];
            leader.Tick();
        }

        Assert.Equal([new LogIndex(2)], appended);
    }

    [Fact]
    public void Who_answers_later_than_a_heartbeat_can_still_be_the_quickest()
    {
        var leader = NewThrifty();
        AppendedAfterProposal(leader);

        // 4 is gone. 5 answers what it is sent two heartbeats later, and there is always something new.
        leader.Step(leader.Accepted(2, 2));
        AppendedAfter(leader, () => leader.Tick(2));
        for (var i = 3UL; i <= 4; i++)
        {
            AppendedAfterProposal(leader);
            leader.Step(leader.Accepted(2, i));
            AppendedAfter(leader, () => leader.Tick(2));
        }

        leader.Step(leader.Accepted(5, 2));
        Assert.Equal(["2: 5", "5: 5"], AppendedAfterProposal(leader));
    }

    [Fact]
    public void A_learner_is_never_among_the_quickest_and_takes_nobodys_place()
    {
        var quickest = new QuickestFollowers();
        quickest.Begin(1);
        quickest.Answered(Id(2), 1);
        quickest.Answered(Id(3), 1);
        quickest.AskAll(2);
        quickest.Answered(Id(4), 2);
        Assert.Equal([Id(2)], quickest.First(1, static id => id == Id(4)).ToArray());
        quickest.Answered(Id(3), 2);
        Assert.Equal([Id(3)], quickest.First(1, static id => id == Id(4)).ToArray());
    }

    [Fact]
    public void A_change_of_the_membership_is_not_held_back()
    {
        var leader = NewThrifty();
        Assert.Equal(["2: 2", "3: 2", "4: 2", "5: 2"], AppendedAfter(leader, () => leader.Node.ProposeConfiguration([new(ConfigurationChangeKind.AddLearner, Id(6))], ConfigurationTransition.Auto)));
    }

    [Fact]
    public void Who_has_long_been_silent_is_not_relied_upon()
    {
        var leader = NewThrifty();
        for (var i = 0; i < T; i++)
        {
            leader.Tick();
            leader.Step(leader.Heard(2, 1), leader.Heard(3, 1), leader.Heard(5, 1));
            leader.Messages();
        }

        Assert.Equal(["2: 2", "3: 2", "4: 2", "5: 2"], AppendedAfterProposal(leader));
    }

    /// <summary>Leads five, of whom 2 and 4 answered first.</summary>
    private static Subject NewThrifty(Func<RaftNodeOptions, RaftNodeOptions>? options = null)
    {
        var leader = new Subject(size: 5, options: same => (options ?? (static its => its))(same with { AppendToQuickestFirst = true, HeartbeatTicks = 2, TellCommitAtOnce = false })).Lead();
        leader.Step(leader.Accepted(4, 1), leader.Accepted(2, 1), leader.Accepted(3, 1), leader.Accepted(5, 1));
        leader.Messages();
        return leader;
    }

    private static string[] AppendedAfterProposal(Subject leader) => AppendedAfter(leader, () => leader.Node.Propose(new byte[] { 1 }));

    /// <summary>"follower: indexes", where there are some.</summary>
    private static string[] AppendedAfter(Subject leader, Action act)
    {
        act();
        return
        [
            .. leader.Messages().OfType<AppendRequest>().Where(static append => append.Entries.Length > 0)
                .Select(static append => $"{append.To.Value}: {string.Join(' ', append.Entries.Select(static entry => entry.Index.Value))}").Order(StringComparer.Ordinal),
        ];
    }
}
