using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Messaging;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>
/// Moves a client to the other gateways when one announces its shutdown. Orleans avoids an address for a minute after that, even if a new
/// silo has it by then. In a quick rolling restart it therefore avoids all gateways, and falls back to the one that is stopping.
/// </summary>
internal sealed class StoppingGateways(IServiceProvider services)
{
    // The URI of a gateway includes the generation of its silo, unless the list is static.
    private readonly Dictionary<Uri, long> announcedAt = [];

    /// <summary>Orleans delivers the announcements one at a time.</summary>
    public async Task LeaveAsync(SiloAddress stopping)
    {
        var provider = services.GetRequiredService<IGatewayListProvider>();
        var listed = await provider.GetGatewaysAsync(CancellationToken.None).ConfigureAwait(false);
        foreach (var (gateway, at) in announcedAt)
        {
            if (Stopwatch.GetElapsedTime(at) > provider.MaxStaleness)
            {
                announcedAt.Remove(gateway);
            }
        }

        foreach (var gateway in listed.Where(one => stopping.Endpoint.Equals(one.ToIPEndPoint())))
        {
            announcedAt[gateway] = Stopwatch.GetTimestamp();
        }

        if (listed.Except(announcedAt.Keys).ToArray() is [_, ..] others)
        {
            await OrleansGateways.UseOnlyAsync(services, others).ConfigureAwait(false);
        }
    }
}
