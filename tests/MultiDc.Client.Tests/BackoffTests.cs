namespace MultiDc.Client.Tests;

public sealed class BackoffTests
{
    [Theory]
    [InlineData(10, 100, "10 20 40 80 100 100")]
    [InlineData(10, 40, "10 20 40 40 40 40")]
    [InlineData(10, 10, "10 10 10 10 10 10")]
    public void Pauses_double_up_to_the_longest(int firstMs, int longestMs, string expected)
    {
        var backoff = new Backoff(TimeSpan.FromMilliseconds(firstMs), TimeSpan.FromMilliseconds(longestMs));
        Assert.Equal(expected, string.Join(' ', Enumerable.Range(0, 6).Select(_ => backoff.Next().TotalMilliseconds)));
    }
}
