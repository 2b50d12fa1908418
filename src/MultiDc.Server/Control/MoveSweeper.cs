using Microsoft.Extensions.Hosting;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Replicas.Transport;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Control;

/// <summary>
/// After a start, continues with the replicas that were moving here, and erases what is left of those that have moved away. A member that
/// was cut off while its group removed it hears nothing of it, so it must look by itself now and then.
/// </summary>
internal sealed partial class MoveSweeper(
    IReplicaStore store, ReplicaRecords records, HomeClaims claims, LocalReplicas locals, ErasedReplicas erasures, ISiloStores stores,
    ISiloTopology topology, IDatacenterLinks links, IGrainFactory grains, SiloAuthenticator gate, TimeProvider time,
    ILogger<MoveSweeper> logger)
    : BackgroundService
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    // A sweep may have to wait for the ring.
    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        Task.WhenAll(CheckAsync(stoppingToken), SweepAsync(stoppingToken));

    private async Task CheckAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(CheckPeriod, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            locals.CheckMembership();
        }
    }

    private async Task SweepAsync(CancellationToken stoppingToken)
    {
        for (var pause = FirstPause; ; pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            await Task.Delay(pause, time, stoppingToken);
            try
            {
                // Replicas do not move between silos that share a store, and those of the others are not this silo's business.
                var ids = await stores.GetStoresAsync(topology.SilosOf(links.Local));
                if (ids.Count(id => id == records.StoreId) > 1)
                {
                    continue;
                }

                foreach (var name in await store.ListReplicasAsync(stoppingToken))
                {
                    if (ReplicaAddress.TryParse(name.Value, out var replica) && !locals.Contains(replica))
                    {
                        await SweepAsync(replica, stoppingToken);
                    }
                }
            }
            catch (Exception exception) when (!stoppingToken.IsCancellationRequested)
            {
                LogNotSwept(logger, exception.Message);
            }
        }
    }

    private async Task SweepAsync(ReplicaAddress replica, CancellationToken stoppingToken)
    {
        try
        {
            var successor = await records.GetReplacedByAsync(replica);
            if (await records.IsErasedAsync(replica) || await records.IsDroppedAsync(replica) || successor?.Turn == replica.Turn())
            {
                // If its store was retired, it may have the last copy of something. So an operator decides.
                return;
            }

            if (successor is not null || await claims.HasMovedAwayAsync(replica))
            {
                await erasures.EraseAsync(replica);
            }
            else if (!replica.IsSeat() && !await records.IsSeatedAsync(replica))
            {
                // Nobody else calls it before it has its seat.
                await gate.Sign(grains.GetGrain<IReplicaGrain>(replica.ToString())).GetStatusAsync()
                    .WaitAsync(Patience, time, stoppingToken);
            }
        }
        catch (Exception exception) when (!stoppingToken.IsCancellationRequested)
        {
            LogNotSwept(logger, $"{replica}: {exception.Message}");
        }
    }

    [LoggerMessage(1129, LogLevel.Debug, "Cannot continue the moves of an earlier process: {Reason}")]
    private static partial void LogNotSwept(ILogger logger, string reason);
}
