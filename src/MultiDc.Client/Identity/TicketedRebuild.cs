using System.Collections.Immutable;
using MultiDc.Grains;

namespace MultiDc.Client.Identity;

/// <summary>Rebuilds keyspaces, with the caller's ticket.</summary>
internal sealed class TicketedRebuild(IRebuildGrain inner, ITicketSource tickets) : IRebuildGrain
{
    public Task<RebuildReport> BeginRebuildAsync(string keyspace, ImmutableArray<DatacenterId> datacenters) =>
        TicketContext.ShowAsync(tickets, () => inner.BeginRebuildAsync(keyspace, datacenters));

    public Task<RebuildReport> GetRebuildAsync(string keyspace, ulong generation) =>
        TicketContext.ShowAsync(tickets, () => inner.GetRebuildAsync(keyspace, generation));
}
