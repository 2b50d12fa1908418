using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>
/// How long a deactivation waits for running calls. Orleans itself would wait for hours, but the grain is unavailable in all clusters
/// meanwhile. So the wait ends when it has outlasted every timeout that the application has configured.
/// </summary>
internal sealed class DeactivationLimits(
    IOptions<GrainCollectionOptions> collection, IOptions<SiloMessagingOptions> messaging, IOptions<HostOptions> host)
{
    // A timer takes no more than 49 days.
    private static readonly TimeSpan Longest = TimeSpan.FromDays(30);

    /// <summary>The limit of a drain, a move or a switch.</summary>
    public TimeSpan Usual { get; } = LongerOf(collection.Value.DeactivationTimeout, messaging.Value.ResponseTimeout);

    /// <summary>The result suits a timer. A negative timeout is infinite.</summary>
    public static TimeSpan LongerOf(TimeSpan first, TimeSpan second)
    {
        var longer = first > second ? first : second;
        return first < TimeSpan.Zero || second < TimeSpan.Zero || longer > Longest ? Longest : longer;
    }

    public TimeSpan For(DeactivationReasonCode code) =>
        code == DeactivationReasonCode.ShuttingDown ? LongerOf(Usual, host.Value.ShutdownTimeout) : Usual;
}
