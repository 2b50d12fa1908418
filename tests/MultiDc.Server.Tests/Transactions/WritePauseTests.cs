using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Transactions;

public sealed class WritePauseTests
{
    [Fact]
    public void A_pause_is_prolonged_only_while_it_is_on_and_only_up_to_its_limit()
    {
        var time = new FakeTimeProvider();
        var (pause, begunAt) = (new WritePause(time), time.GetUtcNow());
        for (pause.Begin(); pause.IsOn && time.GetUtcNow() - begunAt < TimeSpan.FromMinutes(1); pause.Prolong())
        {
            time.Advance(Cut.MaxPause / 2);
        }

        Assert.Equal(Cut.MaxProlongedPause, time.GetUtcNow() - begunAt);
        time.Advance(Cut.MaxProlongedPause * (Cut.RestsOfPause - 1));
        pause.Begin();
        Assert.False(pause.IsOn);
    }

    [Fact]
    public void A_look_reports_the_pause_and_then_the_rest_that_is_left()
    {
        var time = new FakeTimeProvider();
        var pause = new WritePause(time);
        Assert.Equal((false, 0), Take(CutStep.Look, afterMilliseconds: 0));
        Assert.Equal((true, 0), Take(CutStep.Pause, afterMilliseconds: 0));
        Assert.Equal((false, 400), Take(CutStep.Resume, afterMilliseconds: 100));
        Assert.Equal((false, 1), Take(CutStep.Pause, afterMilliseconds: 399));
        Assert.Equal((true, 0), Take(CutStep.Pause, afterMilliseconds: 1));

        (bool IsPaused, double? RestMilliseconds) Take(CutStep step, int afterMilliseconds)
        {
            time.Advance(TimeSpan.FromMilliseconds(afterMilliseconds));
            pause.Take(new(default, null, 1, default) { Cut = step });
            var look = pause.AddTo(new([], false, null));
            return (look.IsPaused, look.RestsFor?.TotalMilliseconds);
        }
    }
}
