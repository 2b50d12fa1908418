namespace MultiDc.Raft.Tests;

public sealed class ReadIndexRequestsTests
{
    private readonly ReadIndexRequests reads = new(probes: null);
    private readonly List<ReadState> confirmed = [];

    [Fact]
    public void A_read_is_confirmed_by_the_round_that_began_after_it_came_or_a_later_one()
    {
        Add(1);
        reads.BeginRound(5, new(10));
        Add(2);
        reads.Confirm(4, new(100), confirmed);
        Assert.Empty(confirmed);
        reads.Confirm(5, new(100), confirmed);
        Assert.Equal([new(new(1), new(10))], confirmed);

        reads.BeginRound(6, new(11));
        reads.Confirm(7, new(100), confirmed);
        Assert.Equal([new(new(1), new(10)), new(new(2), new(11))], confirmed);
        Assert.Equal((0, null), (reads.Count, reads.FirstRound));
    }

    [Fact]
    public void A_round_that_no_read_waits_for_is_not_remembered()
    {
        reads.BeginRound(5, new(10));
        Assert.Null(reads.FirstRound);
        Add(1);
        Assert.True(reads.NeedRound);
        reads.BeginRound(6, new(10));
        Assert.Equal((false, 6UL), (reads.NeedRound, reads.FirstRound));
    }

    [Fact]
    public void All_that_are_not_confirmed_are_lost_in_the_order_in_which_they_came()
    {
        Add(1);
        reads.BeginRound(5, new(10));
        Add(2, 3);
        reads.BeginRound(6, new(10));
        Add(4);
        reads.Confirm(5, new(100), confirmed);
        var lost = new List<ReadRequestId>();
        reads.Lose(lost);
        Assert.Equal([new(2), new(3), new(4)], lost);
        Assert.Equal((0, null, false), (reads.Count, reads.FirstRound, reads.NeedRound));
    }

    private void Add(params ulong[] ids)
    {
        foreach (var id in ids)
        {
            reads.Add(new(id));
            reads.Check();
        }
    }
}
