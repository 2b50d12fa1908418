using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Access;
using MultiDc.Client.Identity;
using MultiDc.Routing.Links;
using MultiDc.Server.Access;

namespace MultiDc.Server.Tests.Access;

/// <summary>A request is retried when its login may have been refused only because of a wrong clock.</summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
public sealed class LoginRetryTests(AccessCluster shared)
{
    [Theory]
    [InlineData(-2)]
    [InlineData(2)]
    public void A_silo_is_unavailable_for_an_untimely_ticket_until_it_has_compared_clocks(int hours)
    {
        var key = new string('k', 32);
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow.AddHours(hours));
        var clock = new LoginClock(time);
        var silo = shared.Cluster.Silos[0].Services;
        var gate = ActivatorUtilities.CreateInstance<AccessGate>(silo, new TicketIssuer("shop", key, clock), clock);
        var genuine = new TicketIssuer("shop", key, TimeProvider.System).Issue(TicketHolder.User, "app");
        var foreign = new TicketIssuer("shop", new('x', 32), TimeProvider.System).Issue(TicketHolder.User, "app");

        Assert.Equal(RejectionReason.Unavailable, RefusalOf(genuine));
        Assert.Equal(RejectionReason.LoginRequired, RefusalOf(foreign));
        clock.Learn(new("dc1"), [time.GetUtcNow()], [new("dc1")]);
        Assert.Equal(RejectionReason.LoginRequired, RefusalOf(genuine));

        RejectionReason? RefusalOf(byte[] ticket) => gate.Refuse(gate.Identify(ticket), "read", AccessRight.Read, "default", null)?.Reason;
    }

    [Fact]
    public async Task A_client_whose_new_ticket_is_refused_logs_in_again_after_a_pause()
    {
        var time = new FakeTimeProvider();
        using var certificate = shared.Authority.Issue("CN=app", until: DateTimeOffset.UtcNow.AddYears(1));
        var links = shared.Cluster.ClientServices.GetRequiredService<IDatacenterLinks>();
        var tickets = new CertificateTickets(links, () => new(certificate, []), time, NullLogger<CertificateTickets>.Instance);
        var refused = await tickets.GetAsync(default);

        Assert.Equal(new(null, "a silo has refused the latest login", IsFinal: false), await tickets.RenewAsync(refused, default));
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.NotNull((await tickets.RenewAsync(refused, default)).Ticket);
    }
}
