using MultiDc.Client.Transactions;

namespace MultiDc.Client.Tests;

public sealed class TransactionPauseTests
{
    [Fact]
    public void The_pause_grows_and_then_shrinks_so_that_those_who_have_waited_longest_try_most_often()
    {
        var attempt = TimeSpan.FromMilliseconds(10);
        Assert.Equal([2, 4, 8, 16, 8, 4, 2, 1, 1], Enumerable.Range(1, 9).Select(n => TransactionLoop.LongestPause(n, attempt) / attempt));
        Assert.Equal(TimeSpan.FromSeconds(1), TransactionLoop.LongestPause(4, TimeSpan.FromSeconds(5)));
        Assert.Equal(TimeSpan.FromMilliseconds(2), TransactionLoop.LongestPause(1000, TimeSpan.Zero));
    }
}
