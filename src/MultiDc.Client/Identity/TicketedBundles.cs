using MultiDc.Grains;

namespace MultiDc.Client.Identity;

/// <summary>
/// Bundles, with the caller's ticket. It repeats none, because some parts may have been served. If a replica wants another login, the
/// router sends it that part through <see cref="TicketedReplica"/>.
/// </summary>
internal sealed class TicketedBundles(IBundleGrain inner, ITicketSource tickets) : IBundleGrain
{
    public async Task<BundleReply> SendAsync(Bundle bundle)
    {
#pragma warning disable ORLEANS0014 // This class only has a grain's interface. It runs in the client.
        var ticket = tickets.Current ?? await tickets.GetFirstAsync().ConfigureAwait(false);
        return await inner.SendAsync(bundle with { Ticket = ticket }).ConfigureAwait(false);
#pragma warning restore ORLEANS0014
    }

    public Task<BundleReply> CollectAsync(Guid rest) => inner.CollectAsync(rest);
}
