using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries;

/// <summary>Checks the silo's indexes when it starts, and runs their workers until it stops.</summary>
internal sealed class IndexLifecycle(IServiceProvider services, GrainIndexes indexes, ILogger<IndexLifecycle> logger)
    : IConfigurationValidator, ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(1);

    public void ValidateConfiguration() => _ = indexes.All;

    public void Participate(ISiloLifecycle lifecycle)
    {
        var stop = new CancellationTokenSource();
        IndexDuties[] workers = [];
        var running = Task.CompletedTask;
        lifecycle.Subscribe(nameof(IndexLifecycle), ServiceLifecycleStage.Active, StartAsync, StopAsync);

        async Task StartAsync(CancellationToken cancellationToken)
        {
            foreach (var index in indexes.All.DistinctBy(static index => index.Storage))
            {
                await RequireHashesAsync(index, cancellationToken).ConfigureAwait(false);
            }

            workers = [.. indexes.All.Select(CreateWorker)];
            running = Task.WhenAll(workers.Select(worker => Task.Run(() => worker.RunAsync(stop.Token), CancellationToken.None)));
        }

        async Task StopAsync(CancellationToken cancellationToken)
        {
            await stop.CancelAsync().ConfigureAwait(false);
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(ReleaseTimeout);
            await running.WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.WhenAll(workers.Select(worker => worker.ReleaseAsync(limit.Token))).ConfigureAwait(false);
        }
    }

    // If MultiDc does not answer yet, the worker reports such a keyspace later.
    private static async Task RequireHashesAsync(AddedIndex index, CancellationToken cancellationToken)
    {
        var keyspace = index.Storage.Shards.Keyspace;
        if (await keyspace.Client.GetRingAsync(cancellationToken).ConfigureAwait(false) is { } ring
            && ring.TryGetKeyspace(keyspace.Name, out var found) && (found.Partitioning != Partitioning.Hash || found.HasRegisters))
        {
            throw new OrleansConfigurationException(IndexUpkeep.DescribeWrongKeyspace(index.Definition, found));
        }
    }

    private IndexDuties CreateWorker(AddedIndex index)
    {
        var options = index.Storage.Storage.Options;
        var connection = new ProviderConnection(services, options) { Queue = QueueKind.Background };
        var silo = services.GetRequiredService<ILocalSiloDetails>();
        var self = new Core.WorkerRecord(Guid.NewGuid(), $"{silo.ClusterId}/{silo.Name}", null);
        return new(index, new(connection.Keyspace), self, logger);
    }
}
