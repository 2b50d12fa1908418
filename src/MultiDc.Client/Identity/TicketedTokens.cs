using MultiDc.Grains;

namespace MultiDc.Client.Identity;

/// <summary>Tokens and visitors, with the caller's ticket.</summary>
internal sealed class TicketedTokens(ITokenGrain inner, ITicketSource tickets) : ITokenGrain
{
    public Task<CallerReport> IdentifyAsync(VisitorProof proof) => VisitorLookup.AskAsync(inner, tickets, proof);

    public Task<OperatorReply> CreateTokenAsync(string id, string user, ReadOnlyMemory<byte> tokenHash) =>
        Ask(() => inner.CreateTokenAsync(id, user, tokenHash));

    public Task<OperatorReply> RevokeTokenAsync(string id) => Ask(() => inner.RevokeTokenAsync(id));

    public Task<TokenReport> GetTokensAsync() => Ask(inner.GetTokensAsync);

    private Task<T> Ask<T>(Func<Task<T>> ask) => TicketContext.ShowAsync(tickets, ask);
}

/// <summary>Asks who a visitor is. If the silo refuses the ticket of the caller himself, he logs in again.</summary>
file static class VisitorLookup
{
    // The report is about the visitor. If it names no user, that is no reason for this client to log in again.
    public static async Task<CallerReport> AskAsync(ITokenGrain inner, ITicketSource tickets, VisitorProof proof)
    {
        CallerReport? report = null;
        var refusal = await TicketContext.ShowAsync<Rejected?>(tickets, async () =>
        {
            try
            {
                report = await inner.IdentifyAsync(proof).ConfigureAwait(false);
                return null;
            }
            catch (UnauthorizedAccessException exception)
            {
                return new(RejectionReason.LoginRequired, exception.Message);
            }
        }).ConfigureAwait(false);
        return report ?? throw new UnauthorizedAccessException(refusal!.Detail);
    }
}
