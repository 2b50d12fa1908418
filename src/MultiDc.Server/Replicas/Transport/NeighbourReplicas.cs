using System.Collections.Frozen;
using MultiDc.Routing;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>Finds the other silo of this datacenter that runs a replica. The answer is a guess; a wrong one costs a hop.</summary>
/// <param name="topology">The silos.</param>
/// <param name="local">This silo's datacenter.</param>
/// <param name="self">This silo.</param>
/// <param name="list">Asks a silo for its replicas. The answer is null if they still have the given version.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Logs silos that do not answer.</param>
internal sealed partial class NeighbourReplicas(
    ISiloTopology topology, DatacenterId local, SiloAddress self, Func<SiloAddress, long, Task<SiloReplicas?>> list, TimeProvider time,
    ILogger logger)
{
    public static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(1);

    private volatile Routes routes = new(View: -1, [], [], FrozenDictionary<ReplicaAddress, int>.Empty);
    private int isRefreshing;

    /// <summary>The other silo that has run the replica lately. Null if none is known. Silos are asked only while this is called.</summary>
    public SiloPlace? FindSilo(ReplicaAddress replica)
    {
        if (Interlocked.Exchange(ref isRefreshing, 1) == 0)
        {
            _ = Background.Begin(() => Task.Run(RefreshAsync));
        }

        // After an idle time, the routes may lead to silos that have long gone.
        var known = routes;
        return known.View == topology.View && known.Positions.TryGetValue(replica, out var position) ? known.Silos[position] : null;
    }

    private async Task RefreshAsync()
    {
        try
        {
            var view = topology.View;
            SiloPlace[] silos = [.. topology.SilosOf(local).Where(silo => !silo.Address.Equals(self))];
            var lists = await Task.WhenAll(silos.Select(AskAsync));
            var isUnchanged = lists.SequenceEqual(routes.Lists, ReferenceEqualityComparer.Instance);
            routes = new(view, silos, lists, isUnchanged ? routes.Positions : SiloReplicas.RoutesOf(lists));
            await Task.Delay(RefreshPeriod, time);
        }
        finally
        {
            Volatile.Write(ref isRefreshing, 0);
        }
    }

    private async Task<SiloReplicas?> AskAsync(SiloPlace silo)
    {
        var position = Array.FindIndex(routes.Silos, one => one.Address.Equals(silo.Address));
        var known = position < 0 ? null : routes.Lists[position];
        try
        {
            return await list(silo.Address, known?.Version ?? -1).WaitAsync(RefreshPeriod, time) ?? known;
        }
        catch (Exception exception)
        {
            LogNoAnswer(logger, silo.Name, exception.Message);
            return null;
        }
    }

    [LoggerMessage(1793, LogLevel.Debug, "Silo {Silo} did not list its replicas: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, string silo, string reason);

    private sealed record Routes(long View, SiloPlace[] Silos, SiloReplicas?[] Lists, FrozenDictionary<ReplicaAddress, int> Positions);
}
