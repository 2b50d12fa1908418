using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;

namespace MultiDc.Host.Running;

/// <summary>
/// Scripts send their first command when a silo says that it serves. So a lone silo does not say that during its
/// <see cref="MultiDcOptions.FoundingDelay"/>.
/// </summary>
internal static class FoundingWait
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan FoundingTime = TimeSpan.FromSeconds(3);

    /// <summary>Returns when the silo knows a ring, when it would have founded one by now, or when it is to stop.</summary>
    public static async Task UntilRingAsync(IServiceProvider silo, MultiDcOptions options, CancellationToken stop)
    {
        if (options.SiloKey.Length == 0 || options.Datacenters.Count > 1)
        {
            return;
        }

        var (policies, begunAt) = (silo.GetRequiredService<RingView>(), Stopwatch.GetTimestamp());
        while (policies.Ring.Version == default && !stop.IsCancellationRequested
            && Stopwatch.GetElapsedTime(begunAt) < options.FoundingDelay + FoundingTime)
        {
            await Task.Delay(Period, CancellationToken.None).ConfigureAwait(false);
        }
    }
}
