using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Server.Access;
using MultiDc.Server.Hosting;

namespace MultiDc.Server.Tests.Access;

public sealed class LoginClockTests
{
    private static readonly DatacenterId[] All = [new("a"), new("b"), new("c")];

    private readonly FakeTimeProvider time = new();

    [Theory]
    [InlineData(1, 0, 0, 0)]
    [InlineData(0, 0, -9000, 0)]
    [InlineData(0, 2, 2, 2)]
    public void It_follows_the_majority(int first, int second, int third, int expectedHours)
    {
        var clock = new LoginClock(time);
        foreach (var (datacenter, hours) in All.Zip([first, second, third]))
        {
            Assert.False(clock.IsSettled);
            clock.Learn(datacenter, [time.GetUtcNow().AddHours(hours)], All);
            time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.True(clock.IsSettled);
        Assert.Equal(time.GetUtcNow().AddHours(expectedHours), clock.GetUtcNow());
    }

    [Theory]
    [InlineData(-15)]
    [InlineData(120)]
    public void A_silo_replaces_its_own_ticket_when_the_clock_steps(int minutes)
    {
        var clock = new LoginClock(time);
        var issuer = new TicketIssuer("shop", new('k', 32), clock);
        var tickets = new SiloTickets(issuer, Options.Create(new MultiDcOptions()), clock);
        var before = tickets.Current;
        clock.Learn(All[0], [time.GetUtcNow().AddMinutes(minutes)], [All[0]]);
        Assert.False(issuer.TryRead(before, out _, out _));
        Assert.True(issuer.TryRead(tickets.Current, out _, out var problem), problem);
    }
}
