using MultiDc.Client.Identity;

namespace MultiDc.Server.Access;

/// <summary>The tickets of somebody for whom this silo makes calls. He has proved who he is, by TLS or by a ticket.</summary>
internal sealed class VisitorTickets(TicketIssuer issuer, string user, TicketHolder holder = TicketHolder.User) : ITicketSource
{
    // Always a new one, because a stream can outlast a ticket.
    public byte[]? Current => issuer.Issue(holder, user);

    public ValueTask<byte[]?> GetAsync(CancellationToken cancellationToken) => ValueTask.FromResult(Current);

    public ValueTask<byte[]?> GetFirstAsync() => ValueTask.FromResult(Current);

    // The clock may have stepped since the refused ticket was issued.
    public ValueTask<Renewal> RenewAsync(byte[]? refused, CancellationToken cancellationToken) =>
        ValueTask.FromResult(new Renewal(Current, null));
}
