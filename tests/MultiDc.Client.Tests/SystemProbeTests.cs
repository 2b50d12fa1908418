using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Tests;

public sealed class SystemProbeTests
{
    [Theory]
    [InlineData(SiloProtocol.Minimum, 0)]
    [InlineData(SiloProtocol.Current, SiloProtocol.Minimum)]
    [InlineData(SiloProtocol.Current + 1, SiloProtocol.Current)]
    public void A_gateway_of_the_previous_the_same_or_the_next_release_is_used(int protocol, int minimum) =>
        Assert.Null(FindTrouble(protocol, minimum));

    [Theory]
    [InlineData(0, 0, $"Upgrade to {SiloProtocol.MinimumRelease} first")]
    [InlineData(SiloProtocol.Minimum - 1, 0, $"Upgrade to {SiloProtocol.MinimumRelease} first")]
    [InlineData(SiloProtocol.Current + 2, SiloProtocol.Current + 1, "Upgrade one release at a time")]
    public void Any_other_gateway_is_refused_with_the_way_forward(int protocol, int minimum, string remedy)
    {
        var trouble = Assert.NotNull(FindTrouble(protocol, minimum));

        Assert.True(trouble.IsMistake);
        Assert.Contains(remedy, trouble.Text);
        Assert.True(SiloProtocol.IsRefusal(trouble.Text));
    }

    private static LinkTrouble? FindTrouble(int protocol, int minimum) =>
        new SystemProbe("shop", null).FindTrouble(new SystemDescription("shop", [], []) { Protocol = protocol, MinProtocol = minimum });
}
