using Microsoft.Extensions.Options;
using MultiDc.Client.Identity;
using MultiDc.Server.Hosting;

namespace MultiDc.Server.Access;

/// <summary>
/// The tickets of the application in this silo's own process. It may do everything: it could read the silos' key anyway.
/// </summary>
internal sealed class SiloTickets(TicketIssuer office, IOptions<MultiDcOptions> options, TimeProvider time) : ITicketSource
{
    private readonly string name = $"the application in a silo of {options.Value.Datacenter}";
    private volatile Issued issued = new(null, 0);

    private sealed record Issued(byte[]? Ticket, long At);

    public byte[]? Current => issued is { Ticket: { } ticket } now && time.GetElapsedTime(now.At) < Ticket.Lifetime / 2 ? ticket : Issue();

    public ValueTask<byte[]?> GetAsync(CancellationToken cancellationToken) => ValueTask.FromResult(Current);

    public ValueTask<byte[]?> GetFirstAsync() => ValueTask.FromResult(Current);

    // The clocks of the two silos differ too much. Another ticket would not help.
    public ValueTask<Renewal> RenewAsync(byte[]? refused, CancellationToken cancellationToken) => ValueTask.FromResult(default(Renewal));

    private byte[] Issue()
    {
        var ticket = office.Issue(TicketHolder.Silo, name);
        issued = new(ticket, time.GetTimestamp());
        return ticket;
    }
}
