using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Tests.Links;

public sealed class StartWatchTests
{
    private readonly FakeTimeProvider time = new();
    private readonly StartWatch watch;

    public StartWatchTests()
    {
        watch = new(renewAfter: TimeSpan.FromSeconds(3), time);
        watch.BeginAttempt();
    }

    [Fact]
    public void A_hang_up_is_reported_after_Orleans_has_had_time_to_name_the_cause()
    {
        watch.NoteHangUp();
        Assert.Equal(StartVerdict.Wait, CheckAfter(seconds: 2, openFor: 0));
        Assert.Equal(StartVerdict.HungUp, CheckAfter(seconds: 2, openFor: 0));
    }

    [Fact]
    public void The_latest_behavior_of_the_gateway_is_reported()
    {
        watch.NoteHangUp();
        Assert.Equal(StartVerdict.Silent, CheckAfter(seconds: 7, openFor: 4));
        Assert.Equal(StartVerdict.Wait, CheckAfter(seconds: 1, openFor: 0));

        watch.NoteHangUp();
        Assert.Equal(StartVerdict.HungUp, CheckAfter(seconds: 1, openFor: 0));
    }

    [Fact]
    public void A_new_connection_gets_time_to_answer_however_old_the_attempt_is()
    {
        Assert.Equal(StartVerdict.Wait, CheckAfter(seconds: 600, openFor: 1));
        Assert.Equal(StartVerdict.Silent, CheckAfter(seconds: 2, openFor: 3));
    }

    [Fact]
    public void Silent_connections_are_replaced_with_a_bounded_backoff()
    {
        var replacedAt = Enumerable.Range(1, 130).Where(_ => CheckAfter(seconds: 1, openFor: 3) == StartVerdict.Silent).ToArray();
        Assert.Equal([7, 22, 67, 98, 129], replacedAt);
    }

    [Fact]
    public void A_failure_that_Orleans_has_reported_is_not_overwritten()
    {
        watch.NoteHangUp();
        watch.EndAttempt();
        Assert.Equal(StartVerdict.Wait, CheckAfter(seconds: 30, openFor: 30));

        watch.BeginAttempt();
        Assert.Equal(StartVerdict.Wait, CheckAfter(seconds: 4, openFor: 4));
    }

    private StartVerdict CheckAfter(int seconds, int openFor)
    {
        time.Advance(TimeSpan.FromSeconds(seconds));
        return watch.Check(TimeSpan.FromSeconds(openFor));
    }
}
