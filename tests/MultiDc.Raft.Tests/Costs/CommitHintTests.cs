using static MultiDc.Raft.Tests.Subject;

namespace MultiDc.Raft.Tests;

/// <summary>Which writes have a hard state, with <see cref="RaftNodeOptions.CommitHintEntries"/>.</summary>
public sealed class CommitHintTests
{
    [Fact]
    public void The_commit_index_is_written_when_it_has_grown_by_so_many_entries()
    {
        var leader = new Subject(options: static same => same with { CommitHintEntries = 4 }).LeadCommitted();
        Assert.Equal([null, null, null, 4UL, null, null, null, 8UL], Hints(leader, 8));
    }

    [Fact]
    public void The_commit_index_is_written_when_it_has_grown_by_the_bytes_of_an_append()
    {
        var leader = new Subject(options: static same => same with { CommitHintEntries = 1024, MaxAppendBytes = 1000 }).LeadCommitted();
        Assert.Equal([null, null, 3UL, null, 5UL], Hints(leader, 5, bytes: 600));
    }

    [Fact]
    public void The_next_write_says_that_a_configuration_is_committed()
    {
        var leader = new Subject(options: static same => same with { CommitHintEntries = 1024 }).LeadCommitted();
        Assert.True(leader.Node.ProposeConfiguration([new(ConfigurationChangeKind.AddLearner, Id(4))], default).Accepted);
        leader.Messages();
        leader.Step(leader.Accepted(2, 2));
        Assert.Equal([2UL, null, null], Hints(leader, 3));
        leader.Restart();
        Assert.True(leader.Node.IsConfigurationCommitted);
    }

    [Fact]
    public void A_new_term_takes_the_commit_index_along()
    {
        var leader = new Subject(options: static same => same with { CommitHintEntries = 1024 }).LeadCommitted();
        Assert.Equal([null, null], Hints(leader, 2));
        leader.Answer(Append(from: 2, term: 2, At(1, 3), ""));
        Assert.Equal(new HardState(new(2), ReplicaId.None, new(3)), leader.Disk.HardState);
    }

    // Commits one entry after the other, and returns the commit index of each write.
    private static List<ulong?> Hints(Subject leader, int entries, int bytes = 1)
    {
        List<ulong?> hints = [];
        for (var i = 0; i < entries; i++)
        {
            leader.Messages();
            leader.Node.Propose(new byte[bytes]);
            hints.Add(leader.NextReady()!.Write!.HardState?.Commit.Value);
            leader.Step(leader.Accepted(2, leader.Node.LastEntry.Index.Value));
        }

        return hints;
    }
}
