using Microsoft.Extensions.Options;
using MultiDc.Client.Identity;
using MultiDc.Server.Hosting;

namespace MultiDc.Server.Access;

/// <summary>
/// The tickets of the application in this silo's own process. It may do everything: it could read the silos' key anyway.
/// </summary>
internal sealed class SiloTickets(TicketIssuer office, IOptions<MultiDcOptions> options, LoginClock clock) : ITicketSource
{
    // In either direction, so that a ticket is replaced as soon as the clock steps.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(1);

    private readonly string name = $"the application in a silo of {options.Value.Datacenter}";
    private volatile Issued? issued;

    private sealed record Issued(byte[] Ticket, DateTimeOffset At);

    public byte[]? Current => issued is { } last && (clock.GetUtcNow() - last.At).Duration() < MaxAge ? last.Ticket : Issue();

    public ValueTask<byte[]?> GetAsync(CancellationToken cancellationToken) => ValueTask.FromResult(Current);

    public ValueTask<byte[]?> GetFirstAsync() => ValueTask.FromResult(Current);

    public ValueTask<Renewal> RenewAsync(byte[]? refused, CancellationToken cancellationToken) =>
        ValueTask.FromResult<Renewal>(clock.IsSettled ? new(Issue(), null) : new(null, LoginClock.NotSettled, IsFinal: false));

    private byte[] Issue()
    {
        var now = clock.GetUtcNow();
        var ticket = office.Issue(TicketHolder.Silo, name);
        issued = new(ticket, now);
        return ticket;
    }
}
