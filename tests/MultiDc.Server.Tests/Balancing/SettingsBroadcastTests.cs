using MultiDc.Server.Control.Balancing;

namespace MultiDc.Server.Tests.Balancing;

public sealed class SettingsBroadcastTests
{
    private static readonly BalanceSettings Settings = BalanceSettings.Default with { Leaving = ["east/silo-1"], BytesPerSecond = 1 << 20 };

    private readonly List<string> told = [];
    private bool isRateConfirmed = true;
    private bool isListConfirmed = true;

    [Fact]
    public async Task Who_does_not_confirm_the_rate_is_told_all_the_same_who_is_drained()
    {
        isRateConfirmed = false;
        var broadcast = Create();
        await broadcast.TellAsync(1, [], Settings);
        Assert.Equal(["rate 1048576", "leaving east/silo-1"], told);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task All_is_told_again_until_it_is_confirmed_also_while_the_settings_cannot_be_read(bool rate, bool list)
    {
        (isRateConfirmed, isListConfirmed) = (rate, list);
        var broadcast = Create();
        await broadcast.RepeatAsync(1, []);
        Assert.Empty(told);
        await broadcast.TellAsync(1, [], Settings);
        (isRateConfirmed, isListConfirmed) = (true, true);
        await broadcast.RepeatAsync(1, []);
        Assert.Equal(4, told.Count);
        await broadcast.RepeatAsync(1, []);
        await broadcast.TellAsync(1, [], Settings);
        Assert.Equal(4, told.Count);

        // A silo has joined.
        await broadcast.TellAsync(2, [], Settings);
        Assert.Equal(6, told.Count);
    }

    private SettingsBroadcast Create() => new(
        (_, rate) => Tell($"rate {rate}", isRateConfirmed), (_, silos) => Tell($"leaving {string.Join(',', silos)}", isListConfirmed));

    private Task<bool> Tell(string what, bool isConfirmed)
    {
        told.Add(what);
        return Task.FromResult(isConfirmed);
    }
}
