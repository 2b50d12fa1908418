using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Hosting;

/// <summary>
/// Compares the store with the options before the silo joins its cluster. A store that is the home of a replica of the ring knows which
/// datacenters were founded as witnesses. Other stores are checked when they open a replica, see <see cref="ReplicaFounder"/>.
/// </summary>
internal sealed class StoreCheck(IReplicaStore store, ReplicaRecords records, IDatacenterLinks links, SiloSettings settings)
    : IHostedLifecycleService
{
    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        if (settings.IsForDevelopment && await FindOtherDatacenterAsync(cancellationToken) is { } other)
        {
            throw new OptionsValidationException("MultiDc", typeof(MultiDcOptions), [
                $"MultiDc options: Datacenters is empty, but the store belongs to a system with the datacenter '{other}'. "
                + "Give the silo that system's configuration, or another DataFolder"]);
        }

        if (await FoundedRingAsync() is { } ring && ring.DescribeOtherWitnesses(links) is { } otherwise)
        {
            throw new OptionsValidationException(
                "MultiDc", typeof(MultiDcOptions), [$"MultiDc options: Datacenters does not match this silo's store: {otherwise}"]);
        }
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task<DatacenterId?> FindOtherDatacenterAsync(CancellationToken cancellationToken)
    {
        try
        {
            foreach (var name in await store.ListReplicasAsync(cancellationToken))
            {
                if (ReplicaAddress.TryParse(name.Value, out var replica) && replica.Datacenter != links.Local)
                {
                    return replica.Datacenter;
                }
            }
        }
        catch (StoreUnavailableException)
        {
            // A database was named on purpose, unlike a folder.
            return null;
        }

        return (await FoundedRingAsync())?.Datacenters.Cast<DatacenterId?>().FirstOrDefault(datacenter => datacenter != links.Local);
    }

    private async ValueTask<ShardDescriptor?> FoundedRingAsync()
    {
        try
        {
            return await records.GetDescriptorAsync(new(ShardId.Ring, links.Local));
        }
        catch (StoreUnavailableException)
        {
            // Replicas are not opened either until the database is back, and that checks the witnesses again.
            return null;
        }
    }
}
