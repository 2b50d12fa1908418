using Microsoft.Extensions.Time.Testing;
using MultiDc.Trials.Drills.Checks;

namespace MultiDc.Host.Tests.Drills;

/// <summary>Edge cases of the checkers that drills share. The tests of the soak, journey and watch drills plant more violations.</summary>
public sealed class SharedCheckTests
{
    [Theory]
    [InlineData(2)]
    [InlineData(1, 3)]
    [InlineData(1, 2, 2)]
    [InlineData(1, 0)]
    public void A_watch_that_began_before_the_first_write_must_deliver_every_version_once(params int[] versions)
    {
        var check = new WatchCheck(new FakeTimeProvider(), TimeSpan.Zero, startsAtOne: true);
        Assert.All(versions[..^1], version => Assert.True(check.TrySee("a", version, out _)));
        Assert.False(check.TrySee("a", versions[^1], out var last));
        Assert.Equal(versions.Length - 1, last);
        Assert.Equal(versions.Length, check.Changes);
    }

    [Fact]
    public void A_key_is_behind_until_its_last_version_arrives()
    {
        var check = new WatchCheck(new FakeTimeProvider(), TimeSpan.Zero, startsAtOne: true);
        check.Expect("a", 2);
        check.Expect("b", 1);
        Assert.True(check.TrySee("a", 1, out _));
        Assert.Equal(2, check.KeysBehind);
        Assert.True(check.TrySee("a", 2, out _));
        Assert.Equal(1, check.KeysBehind);
    }

    [Theory]
    [InlineData("after 1 events: told '', in the log '6 a gone'", "5 a =x")]
    [InlineData("after 0 events: told '6 a gone', in the log '5 a =x'", "6 a gone")]
    [InlineData("after 2 events: told '6 a gone', in the log ''", "5 a =x", "6 a gone", "6 a gone")]
    public void A_difference_from_the_log_names_both_events(string difference, params string[] told) => Assert.Equal(
        [$"the watcher w, shard 0, {difference}; it ended: gone"],
        StreamComparison.WithLogs([new("w", [4], [told], 0, "gone")], [["4 a =w", "5 a =x", "6 a gone"]]).Differences);

    [Theory]
    [InlineData(4, true)]
    [InlineData(5, false)]
    [InlineData(8, false)]
    [InlineData(9, true)]
    public void A_new_holder_finds_a_token_between_its_previous_one_and_its_own(long found, bool isViolation)
    {
        var check = new LockCheck();
        check.SeeTakeover(token: 5, found: 0);
        Assert.Equal(isViolation, Record.Exception(() => check.SeeTakeover(token: 9, found)) is ViolationException);
    }
}
