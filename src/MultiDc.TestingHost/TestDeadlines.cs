using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.Deadlines.Runtime;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.Shared;
using MultiDc.TestingHost.Cluster;

namespace MultiDc.TestingHost;

/// <summary>Helps to test grains that implement <see cref="OrleansProviders.IDeadlineHandler"/>.</summary>
public static class TestDeadlines
{
    /// <summary>
    /// Advances the clock of deadlines, and waits until all that are then due have run. Other clocks do not change, so leases and calls
    /// do not time out. Later calls of <see cref="OrleansProviders.Deadline.After"/> count from the advanced time.
    /// </summary>
    /// <param name="silos">The services of all silos of the application.</param>
    /// <param name="by">How far to advance. Zero only waits.</param>
    /// <param name="timeout">Default: 2 minutes.</param>
    /// <exception cref="TimeoutException">A deadline is still due, perhaps because its handler throws. The message names it.</exception>
    /// <exception cref="InvalidOperationException">The services are not those of silos with global grains.</exception>
    public static Task AdvanceAsync(IEnumerable<IServiceProvider> silos, TimeSpan by, TimeSpan? timeout = null)
    {
        ArgumentNullException.ThrowIfNull(silos);
        return AdvanceAsync([.. silos], null, by, timeout);
    }

    internal static async Task AdvanceAsync(IServiceProvider[] silos, IMultiDcClient? observer, TimeSpan by, TimeSpan? timeout)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(by, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(by, DeadlineRules.MaxDelay);
        var clocks = silos.Select(static silo => silo.GetService<DeadlineClock>()).Distinct().ToList();
        if (clocks is [] || clocks.Contains(null))
        {
            throw new InvalidOperationException("Advancing deadlines needs running silos that were configured with global grains.");
        }

        clocks.ForEach(clock => clock!.Advance(by));
        var place = silos[0].GetRequiredService<OwnershipOptions>();
        var connection = new ProviderConnection(silos[0], place);
        var keyspace = (observer ?? connection.Client).Keyspace(place.Keyspace).WithReadLevel(ReadLevel.Linearizable);

        // The times of deadlines are rounded up to the next millisecond.
        var due = new DeadlineKeys(connection.Keys).Marks(0, clocks[0]!.Now + 2);
        await Poll.UntilAsync(
            "all due deadlines have run",
            () => keyspace.ScanPagedAsync(due).Take(10).Select(StoredValue.JsonOf<StoredDeadline>).ToListAsync().AsTask(),
            static pending => pending.Count == 0,
            static pending => string.Join("; ", pending.Select(static one => $"deadline '{one.Name}' of {one.Grain}")),
            timeout ?? MultiDcTestCluster.Patience);
    }
}
