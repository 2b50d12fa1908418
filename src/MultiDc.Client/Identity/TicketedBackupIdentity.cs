using MultiDc.Grains;

namespace MultiDc.Client.Identity;

/// <summary>Reads the backup identity, with the caller's ticket.</summary>
internal sealed class TicketedBackupIdentity(IBackupIdentityGrain inner, ITicketSource tickets) : IBackupIdentityGrain
{
    public Task<string?> ReadBackupIdentityAsync() => TicketContext.ShowAsync(tickets, inner.ReadBackupIdentityAsync);
}
