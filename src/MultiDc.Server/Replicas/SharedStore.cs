using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Storage;

namespace MultiDc.Server.Replicas;

/// <summary>
/// Knows which silos of the datacenter have the same store as this one, as with a PostgreSQL database. These can pass replicas on without
/// copying anything. Only the leadership must be handed over first, so that nobody waits for an election.
/// </summary>
internal sealed class SharedStore(
    IReplicaStore store, ISiloStores silos, ISiloTopology topology, ILocalSiloDetails self, IDatacenterLinks links)
{
    private volatile Look? last;

    private sealed record Look(long View, Task<(IReadOnlyList<SiloPlace> Others, bool HaveAllAnswered)> Found);

    /// <summary>The other silos with this store. Empty for an embedded one, whose folder belongs to one process.</summary>
    public async ValueTask<IReadOnlyList<SiloPlace>> FindOthersAsync()
    {
        if (store is RocksDbReplicaStore)
        {
            return [];
        }

        // Many replicas are opened at the same time, so they share the answers.
        var view = topology.View;
        var look = last;
        if (look?.View != view)
        {
            last = look = new(view, FindAsync());
        }

        var (others, haveAllAnswered) = await look.Found;
        if (!haveAllAnswered && last == look)
        {
            last = null;
        }

        return others;
    }

    private async Task<(IReadOnlyList<SiloPlace> Others, bool HaveAllAnswered)> FindAsync()
    {
        SiloPlace[] all = [.. topology.SilosOf(links.Local).Where(silo => !silo.Address.Equals(self.SiloAddress))];
        var stores = await silos.GetStoresAsync(all);
        return ([.. all.Where((_, i) => stores[i] == store.Identity.StoreId)], !stores.Contains(null));
    }

    /// <summary>Lets a replica that is about to be opened here leave the silo on which it runs.</summary>
    public async Task TakeOverAsync(ReplicaAddress replica)
    {
        if (await FindOthersAsync() is { Count: > 0 } others)
        {
            await silos.ReleaseAsync(others, replica);
        }
    }
}
