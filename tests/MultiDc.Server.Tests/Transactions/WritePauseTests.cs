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
}
