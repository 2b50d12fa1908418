using MultiDc.Client.Identity;
using MultiDc.Server.Access;

namespace MultiDc.Web.Console.Data;

/// <summary>The tickets of a visitor. He has proved in the TLS handshake what a client proves when it logs in.</summary>
internal sealed class VisitorTickets(TicketIssuer issuer, string user) : ITicketSource
{
    // Always a new one, because a stream can outlast a ticket.
    public byte[]? Current => issuer.Issue(TicketHolder.User, user);

    public ValueTask<byte[]?> GetAsync(CancellationToken cancellationToken) => ValueTask.FromResult(Current);

    public ValueTask<byte[]?> GetFirstAsync() => ValueTask.FromResult(Current);

    // The clocks of the two silos differ too much. Another ticket would not help.
    public ValueTask<Renewal> RenewAsync(byte[]? refused, CancellationToken cancellationToken) => ValueTask.FromResult(default(Renewal));
}
