using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Suspicion;

public sealed class StoreTimerTests
{
    private readonly FakeTimeProvider time = new();
    private readonly StoreTimer timer;

    public StoreTimerTests() => timer = new(time);

    [Fact]
    public void The_wait_for_an_earlier_flush_is_not_counted()
    {
        var first = Begin();
        Pass(100);
        var second = Begin();
        Pass(500);
        End(first);
        Pass(400);
        Assert.Equal(400, timer.Read().Unfinished.TotalMilliseconds);
        Pass(200);
        Assert.Equal(600, End(second).Flush.TotalMilliseconds);
    }

    [Fact]
    public void The_wait_for_a_flush_outside_the_sample_is_not_counted()
    {
        var first = Begin();
        Pass(10);
        var skipped = Begin();
        Pass(590);
        first.SetResult();
        Pass(10);
        var third = Begin();
        Pass(590);
        End(skipped);
        Pass(600);
        Assert.Equal(600, End(third).Flush.TotalMilliseconds);
    }

    [Fact]
    public void A_write_outside_the_sample_is_noticed_when_it_hangs()
    {
        End(Begin());
        Pass(10);
        Begin();
        timer.Read();
        Pass(700);
        Assert.Equal(700, timer.Read().Unfinished.TotalMilliseconds);
    }

    [Theory]
    [InlineData(2, 2)]
    [InlineData(3, 200)]
    public void Slow_flushes_count_by_the_time_that_they_fill_and_not_by_their_number(int slowFlushes, int expectedMs)
    {
        for (var i = 0; i < 40; i++)
        {
            var write = Begin();
            Pass(i < slowFlushes ? 200 : 2);
            End(write);
            Pass(60);
        }

        Assert.Equal(expectedMs, timer.Read().Flush.TotalMilliseconds);
        Pass(5_000);
        Assert.Equal(TimeSpan.Zero, timer.Read().Flush);
    }

    private TaskCompletionSource Begin()
    {
        var write = new TaskCompletionSource();
        timer.Watch(write.Task);
        return write;
    }

    private StoreDelay End(TaskCompletionSource write)
    {
        write.SetResult();
        return timer.Read();
    }

    private void Pass(int milliseconds) => time.Advance(TimeSpan.FromMilliseconds(milliseconds));
}
