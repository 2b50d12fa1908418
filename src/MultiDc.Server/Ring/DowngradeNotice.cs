using MultiDc.Ring;

namespace MultiDc.Server.Ring;

/// <summary>
/// Writes into the ring that a datacenter has gone back to release 0.1.0. Its silos know no protocols, so they would leave the one that the
/// ring has, and every <see cref="ReleaseGate"/> would stay open. If a later silo refreshes that datacenter's ring, it corrects this.
/// </summary>
internal sealed partial class DowngradeNotice(RingShard shard, RingView view, TimeProvider time, ILogger<DowngradeNotice> logger)
{
    private const int MaxAttempts = 60;
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    public async Task WriteAsync(DatacenterId datacenter)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            // Without a known ring, a change could found one.
            if (view.Ring.Version != default)
            {
                shard.Adopt(view.Ring);
                if (await shard.ChangeAsync(ring => Downgrade(ring, datacenter)) is Applied)
                {
                    return;
                }
            }

            await Task.Delay(RetryPause, time);
        }

        LogNotWritten(logger, datacenter);
    }

    private static RingSnapshot Downgrade(RingSnapshot ring, DatacenterId datacenter) =>
        ring.Members.Any(silo => silo.Datacenter == datacenter && silo.Protocol == 0)
            ? ring
            : ring.WithMembersOf(datacenter, ring.Members.Select(static silo => silo with { Protocol = 0 }));

    [LoggerMessage(1116, LogLevel.Warning, "The ring may not show that datacenter {Datacenter} runs release 0.1.0. Use no newer feature")]
    private static partial void LogNotWritten(ILogger logger, DatacenterId datacenter);
}
