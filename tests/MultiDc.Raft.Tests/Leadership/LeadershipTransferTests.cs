namespace MultiDc.Raft.Tests;

public sealed class LeadershipTransferTests
{
    private const int T = 10;
    private readonly LeadershipTransfer transfer = new(T);

    [Fact]
    public void A_new_leader_moves_its_leadership_by_itself_only_after_five_election_timeouts()
    {
        Assert.False(Tick((5 * T) - 1));
        Assert.False(transfer.MayMove);
        Tick(1);
        Assert.True(transfer.MayMove);
    }

    [Fact]
    public void A_transfer_is_given_up_after_an_election_timeout_and_the_next_move_takes_twenty()
    {
        Tick(5 * T);
        transfer.Begin(new(2));
        Assert.False(transfer.MayMove);
        Assert.False(Tick(T - 1));
        Assert.True(transfer.IsUnderWay);
        Assert.True(Tick(1));
        Assert.False(transfer.IsUnderWay);
        Tick((20 * T) - 1);
        Assert.False(transfer.MayMove);
        Tick(1);
        Assert.True(transfer.MayMove);
    }

    [Fact]
    public void That_a_target_was_told_to_campaign_outlasts_the_transfer()
    {
        transfer.Begin(new(2));
        transfer.AskForElection();
        transfer.End();
        Assert.Equal((false, true), (transfer.IsUnderWay, transfer.HasAskedForElection));
    }

    /// <returns>Whether a transfer was given up meanwhile.</returns>
    private bool Tick(int times)
    {
        var givenUp = false;
        for (var i = 0; i < times; i++)
        {
            givenUp |= transfer.Tick();
        }

        return givenUp;
    }
}
