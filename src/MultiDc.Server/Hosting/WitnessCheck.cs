using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Hosting;

/// <summary>
/// Checks the witnesses before the silo joins its cluster. A store that is the home of a replica of the ring knows which datacenters were
/// founded as witnesses. If the silo's configuration differs, the silo does not start. Other stores are checked when they open a replica,
/// see <see cref="ReplicaFounder"/>.
/// </summary>
internal sealed class WitnessCheck(ReplicaRecords records, IDatacenterLinks links) : IHostedLifecycleService
{
    public async Task StartingAsync(CancellationToken cancellationToken)
    {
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
