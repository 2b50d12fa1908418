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
    IGrainFactory grains, IDatacenterLinks links, ReplicaRecords records, RingView view, SiloAuthenticator gate, TimeProvider time,
    ILogger<RingWaker> logger) : IBackgroundJob
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private bool hasRun;
    private bool hasSeenRing;

    public TimeSpan? NextPause(Periods periods) => hasRun ? periods.RingCall : TimeSpan.Zero;

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        hasRun = true;
        if (view.HasRingReplica)
        {
            var replica = grains.GetGrain<IReplicaGrain>(new ReplicaAddress(ShardId.Ring, links.Local).ToString());
            await gate.Sign(replica).GetStatusAsync().WaitAsync(Patience, time, stoppingToken);
        }

        var ring = await grains.GetGrain<IRingGrain>(links.Local.Value).GetSnapshotAsync(default).WaitAsync(Patience, time, stoppingToken);
        if (ring is null)
        {
            return;
        }

        view.Learn(ring);
        if (!hasSeenRing)
        {
            // Only after a replica of the ring's shard was activated in this datacenter. If that was new, it has begun its founding by then.
            await records.SetRingSeenAsync();
            hasSeenRing = true;
        }

        await view.StoreAsync(ring).AsTask().WaitAsync(Patience, time, stoppingToken);
    }

    public void LogFailure(Exception exception) => LogNotWoken(logger, exception.Message);

    [LoggerMessage(1120, LogLevel.Debug, "Cannot activate the ring: {Reason}")]
    private static partial void LogNotWoken(ILogger logger, string reason);
}
