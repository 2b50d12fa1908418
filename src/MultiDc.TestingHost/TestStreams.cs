using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.Shared;
using MultiDc.TestingHost.Cluster;

namespace MultiDc.TestingHost;

/// <summary>Helps to test applications that use <c>AddMultiDcStreams</c>.</summary>
public static class TestStreams
{
    /// <summary>
    /// Waits until every subscriber has handled or parked all events of the application's streams. This includes the events in outboxes,
    /// and those that handlers publish in turn.
    /// </summary>
    /// <param name="silo">The services of any silo of the application.</param>
    /// <param name="ignoreAbsent">True to ignore subscribers that have been unreachable or without a handler for 20 s.</param>
    /// <param name="timeout">Default: 2 minutes.</param>
    /// <exception cref="TimeoutException">Events are still undelivered. The message names a stream and its subscriber.</exception>
    /// <exception cref="InvalidOperationException">The services are not those of a silo with MultiDc streams.</exception>
    public static Task WaitForDeliveryAsync(IServiceProvider silo, bool ignoreAbsent = false, TimeSpan? timeout = null) =>
        WaitAsync(silo, null, ignoreAbsent, timeout);

    internal static async Task WaitAsync(IServiceProvider? silo, IMultiDcClient? observer, bool ignoreAbsent, TimeSpan? timeout)
    {
        if (silo?.GetService<IOptions<MultiDcGlobalGrainOptions>>()?.Value.StreamProviders is not { Count: > 0 })
        {
            throw new InvalidOperationException("Waiting for streams needs a running silo that was configured with AddMultiDcStreams().");
        }

        var place = silo.GetRequiredService<OwnershipOptions>();
        var connection = new ProviderConnection(silo, place);
        var progress = new StreamProgress((observer ?? connection.Client).Keyspace(place.Keyspace), connection.Keys, ignoreAbsent);
        await Poll.UntilAsync(
            "all stream events are delivered", progress.ListPendingAsync, static pending => pending.Count == 0,
            static pending => string.Join("; ", pending.Take(10)), timeout ?? MultiDcTestCluster.Patience);
    }
}
