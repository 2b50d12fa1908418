using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Links;
using MultiDc.Testing.Cluster;

namespace MultiDc.Client.Tests.Links;

public sealed class ChosenSystemTests
{
    private const ulong First = 7;
    private const ulong Second = 8;

    private readonly FakeTimeProvider time = new();

    [Fact]
    public void A_client_keeps_its_system_however_long_that_is_down()
    {
        var chosen = new ChosenSystem(new(), time, NullLogger<ChosenSystem>.Instance);
        Assert.True(chosen.Admits(First));

        time.Advance(TimeSpan.FromDays(1));

        Assert.False(chosen.Admits(Second));
        Assert.True(chosen.Admits(First));
    }

    [Fact]
    public void A_client_that_may_change_its_system_still_uses_one_at_a_time()
    {
        var options = new LinkOptions { AllowSystemChange = true };
        var log = new TestLog();
        using var loggers = LoggerFactory.Create(logging => log.AddTo(logging, "client"));
        var chosen = new ChosenSystem(options, time, loggers.CreateLogger<ChosenSystem>());
        for (var ping = 0; ping < 10; ping++)
        {
            Assert.True(chosen.Admits(First));
            time.Advance(options.PingInterval);
            Assert.False(chosen.Admits(Second));
        }

        time.Advance(2 * options.PingTimeout);

        Assert.True(chosen.Admits(Second));
        Assert.False(chosen.Admits(First));
        Assert.Contains("now uses another system", Assert.Single(log.Lines), StringComparison.Ordinal);
    }
}
