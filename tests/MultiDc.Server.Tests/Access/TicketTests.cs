using System.Net;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Certificates;
using MultiDc.Server.Access;

namespace MultiDc.Server.Tests.Access;

public sealed class TicketTests
{
    private const string Key = "kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk";
    private static readonly DateTimeOffset Start = new(2026, 8, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly FakeTimeProvider time = new(Start);

    [Fact]
    [Trait("Check", "true")]
    public void A_ticket_is_written_as_in_every_version()
    {
        const string golden =
            "0101D0ED6D6A000000000473686F70"
            + "409957F0747253B5F02EED4EC4DD0C8F218324CA478EAEC8732321B21DD17E6F";
        Assert.Equal(golden, Convert.ToHexString(new TicketIssuer("multidc", Key, time).Issue(TicketHolder.User, "shop")));
    }

    [Theory]
    [InlineData("10.1.0.7", "040A010007")]
    [InlineData("::1", "1000000000000000000000000000000001")]
    [InlineData(null, "00")]
    [Trait("Check", "true")]
    public void One_that_names_its_origin_is_written_as_in_every_version(string? address, string golden)
    {
        var origin = new LoginOrigin(address is null ? null : IPAddress.Parse(address), "0A1B");
        var ticket = Office().Issue(TicketHolder.User, "shop", origin);
        Assert.Equal("0201D0ED6D6A000000000473686F70" + golden + "30413142", Convert.ToHexString(ticket[..^32]));
        Assert.True(Office().TryRead(ticket, out var read, out _));
        Assert.Equal(new Ticket(TicketHolder.User, "shop", Start + Ticket.Lifetime) { Origin = origin }, read);
    }

    [Fact]
    [Trait("Check", "true")]
    public void One_that_names_its_CAs_is_written_as_in_every_version()
    {
        var (issuer, root) = (new string('1', 32), new string('2', 32));
        var origin = new LoginOrigin(IPAddress.Parse("10.1.0.7"), "0A1B", new(issuer, root));
        var ticket = Office().Issue(TicketHolder.User, "shop", origin);
        Assert.Equal($"0301D0ED6D6A000000000473686F70{issuer}{root}040A01000730413142", Convert.ToHexString(ticket[..^32]));
        Assert.True(Office().TryRead(ticket, out var read, out _));
        Assert.Equal(origin, read.Origin);
    }

    [Fact]
    public void It_ends_with_its_certificate()
    {
        var ticket = Office().Issue(TicketHolder.User, "shop", certificateEnd: Start.AddMinutes(2));
        time.Advance(TimeSpan.FromMinutes(2));
        Assert.True(Office().TryRead(ticket, out _, out _));
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.False(Office().TryRead(ticket, out _, out _));
    }

    [Fact]
    public void It_ends_when_its_CA_is_no_longer_trusted()
    {
        using var old = new TestAuthority("ours");
        using var next = new TestAuthority("ours");
        var trusted = old.Trusted;
        var office = new TicketIssuer("multidc", Key, time, new(() => trusted));
        var key = CertificateOrigin.KeyOf(old.Certificate);
        var ticket = office.Issue(TicketHolder.User, "shop", new(null, "0A1B", new(key, key)));
        Assert.True(office.TryRead(ticket, out _, out _));
        trusted = next.Trusted;
        Assert.False(office.TryRead(ticket, out _, out var problem));
        Assert.Contains("no longer trusted", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void It_ends_when_its_certificate_is_revoked()
    {
        using var authority = new TestAuthority("ours");
        var trusted = authority.Trusted;
        var office = new TicketIssuer("multidc", Key, time, new(() => trusted));
        var ticket = office.Issue(TicketHolder.User, "shop", new(null, "0A1B"));
        Assert.True(office.TryRead(ticket, out _, out _));
        trusted = new("ca.pem", authority.Certificate.ExportCertificatePem())
        {
            Bans = CertificateBans.Create(new("", "", ""), new("", "", "", "", Revoked: "a1b")),
        };
        Assert.False(office.TryRead(ticket, out _, out var problem));
        Assert.Equal("the certificate with the serial number 0A1B is revoked", problem);
    }

    [Fact]
    public void Every_silo_of_the_system_accepts_it_and_no_other()
    {
        var ticket = Office().Issue(TicketHolder.User, "shop");
        Assert.True(Office().TryRead(ticket, out var read, out _));
        Assert.Equal(new Ticket(TicketHolder.User, "shop", Start + Ticket.Lifetime), read);
        Assert.False(new TicketIssuer("other", Key, time).TryRead(ticket, out _, out _));
        Assert.False(new TicketIssuer("multidc", Key.Replace('k', 'j'), time).TryRead(ticket, out _, out _));
    }

    [Fact]
    public void An_altered_ticket_is_refused_also_by_a_silo_that_knows_the_right_one()
    {
        var office = Office();
        var ticket = office.Issue(TicketHolder.User, "shop");
        for (var i = 0; i < ticket.Length; i++)
        {
            Assert.True(office.TryRead(ticket, out _, out _));
            byte[] altered = [.. ticket];
            altered[i] ^= 1;
            Assert.False(office.TryRead(altered, out _, out var problem), $"violation: byte {i} was altered");
            Assert.Contains("altered", problem, StringComparison.Ordinal);
        }

        foreach (var length in (int[])[0, 1, 10, 32, ticket.Length - 1])
        {
            Assert.False(office.TryRead(ticket.AsSpan(..length), out _, out _));
        }

        Assert.False(office.TryRead((byte[])[.. ticket, 0], out _, out _));
    }

    /// <summary>Silos whose clocks differ by up to five minutes accept each other's tickets for as long as they last.</summary>
    [Theory]
    [InlineData(0, 0, true)]
    [InlineData(-5, 0, true)]
    [InlineData(-6, 0, false)]
    [InlineData(5, 60, true)]
    [InlineData(6, 60, false)]
    [InlineData(0, 66, false)]
    public void It_holds_for_an_hour_by_clocks_that_differ_by_five_minutes(int minutesAhead, int minutesLater, bool holds)
    {
        var ticket = Office().Issue(TicketHolder.User, "shop");
        var other = new TicketIssuer("multidc", Key, new FakeTimeProvider(Start.AddMinutes(minutesAhead + minutesLater)));
        Assert.Equal(holds, other.TryRead(ticket, out _, out var problem));
        Assert.Equal(holds, problem is null);
    }

    [Fact]
    public void One_that_was_accepted_before_ends_too()
    {
        var office = Office();
        var ticket = office.Issue(TicketHolder.User, "shop");
        Assert.True(office.TryRead(ticket, out _, out _));
        time.Advance(Ticket.Lifetime + Ticket.ClockTolerance + TimeSpan.FromSeconds(1));
        Assert.False(office.TryRead(ticket, out _, out var problem));
        Assert.Contains("ended", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Without_a_key_nobody_can_log_in_because_everybody_could_make_a_ticket()
    {
        var office = new TicketIssuer("multidc", "", time);
        Assert.False(office.TryRead(office.Issue(TicketHolder.Silo, "x"), out _, out _), "violation: a ticket without a key holds");
    }

    [Fact]
    public void Many_users_are_all_accepted()
    {
        var office = Office();
        var tickets = Enumerable.Range(0, TicketIssuer.MaxRemembered + 100)
            .Select(i => office.Issue(TicketHolder.User, $"user-{i}")).ToArray();
        foreach (var (ticket, i) in tickets.Concat(tickets).Select(static (ticket, i) => (ticket, i)))
        {
            Assert.True(office.TryRead(ticket, out var read, out _));
            Assert.Equal($"user-{i % tickets.Length}", read.Name);
        }
    }

    private TicketIssuer Office() => new("multidc", Key, time);
}
