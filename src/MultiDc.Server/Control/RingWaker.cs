using Microsoft.Extensions.Hosting;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Regularly calls the datacenter's ring grain and its replica of the ring's shard, so that both are active without any other caller. It
/// also saves the ring, and the fact that there is one.
/// </summary>
internal sealed partial class RingWaker(
    IGrainFactory grains, IDatacenterLinks links, ReplicaRecords records, RingView policies, StoredRing stored, SiloAuthenticator gate,
        TimeProvider time,
        ILogger<RingWaker> logger) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Period, time);
        var ringSeen = false;
        do
        {
            try
            {
                if (policies.HasRingReplica)
                {
                    var replica = grains.GetGrain<IReplicaGrain>(new ReplicaAddress(ShardId.Ring, links.Local).ToString());
                    await gate.Sign(replica).GetStatusAsync().WaitAsync(Period, time, stoppingToken);
                }

                var ring = await grains.GetGrain<IRingGrain>(links.Local.Value).GetSnapshotAsync(default).WaitAsync(Period, time, stoppingToken);
                if (ring is not null)
                {
                    policies.Learn(ring);
                }

                if (ring is not null && !ringSeen)
                {
                    // Only after a replica of the ring's shard was activated in this datacenter. If that was new, it has begun its founding
                    // by then.
                    await records.SetRingSeenAsync();
                    ringSeen = true;
                }

                if (ring is not null)
                {
                    await stored.KeepAsync(ring).AsTask().WaitAsync(Period, time, stoppingToken);
                }
            }
            catch (Exception exception) when (!stoppingToken.IsCancellationRequested)
            {
                LogNotWoken(logger, exception.Message);
            }
        }
        while (await timer.WaitForNextTickAsync(stoppingToken));
    }

    [LoggerMessage(1120, LogLevel.Debug, "Cannot activate the ring: {Reason}")]
    private static partial void LogNotWoken(ILogger logger, string reason);
}
