using System.Collections.Frozen;
using System.Net;
using MultiDc.Routing;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Learns the silos of another datacenter from its configured gateways, and connects to them as a <see cref="DiscoveryPlan"/> says. The
/// connections carry only Raft frames. The datacenter's link does not count them, so their failures never make it look down or slow.
/// </summary>
internal sealed partial class SiloDiscovery : IDisposable
{
    private const long NoVersion = -1;

    private readonly RemoteClusterLink remote;
    private readonly OutboxBudget budget;
    private readonly OutboxSurroundings surroundings;
    private readonly DiscoverySetup setup;
    private readonly KeyValuePair<string, object?> tag;
    private readonly long startedAt;
    private readonly CancellationTokenSource stopping = new();
    private readonly Lock gate = new();
    private readonly DiscoveryPlan plan;

    // By slot.
    private readonly DiscoveredLanes?[] lanes = new DiscoveredLanes?[DiscoveryPlan.MaxSilos];
    private readonly SiloReplicas?[] told = new SiloReplicas?[DiscoveryPlan.MaxSilos];
    private volatile FrozenDictionary<ReplicaAddress, int> routes = FrozenDictionary<ReplicaAddress, int>.Empty;

    public SiloDiscovery(RemoteClusterLink remote, OutboxBudget budget, OutboxSurroundings surroundings, DiscoverySetup setup)
    {
        this.remote = remote;
        this.budget = budget;
        this.surroundings = surroundings;
        this.setup = setup;
        tag = new("datacenter", remote.Datacenter.Value);
        startedAt = surroundings.Time.GetTimestamp();
        plan = new(setup.Period);
        _ = Background.Begin(() => Task.Run(RunAsync));
    }

    private TimeSpan Now => surroundings.Time.GetElapsedTime(startedAt);

    /// <summary>The lanes to the discovered silo that runs the replica. Null if there is none.</summary>
    public LaneSender[]? LanesOf(ReplicaAddress replica) => routes.TryGetValue(replica, out var slot) ? lanes[slot]?.Senders : null;

    public void Dispose()
    {
        stopping.Cancel();
        lock (gate)
        {
            Array.ForEach(lanes, static slot => slot?.Dispose());
        }
    }

    private async Task RunAsync()
    {
        var listAt = TimeSpan.Zero;
        while (await PauseAsync())
        {
            if (Now >= listAt && remote.IsUp)
            {
                listAt = Now + setup.Period;
                await ListSilosAsync();
            }

            IReadOnlyList<(int Slot, SiloGateway Silo)> due;
            lock (gate)
            {
                due = plan.TakeDue(Now);
            }

            foreach (var (slot, silo) in due)
            {
                _ = UseAsync(slot, silo);
            }
        }
    }

    // False if the discovery has ended.
    private async Task<bool> PauseAsync()
    {
        await Task.Delay(surroundings.Options.RouteRefreshPeriod, surroundings.Time, stopping.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !stopping.IsCancellationRequested;
    }

    private async Task ListSilosAsync()
    {
        try
        {
            if (await AskAsync(remote, NoVersion) is { Gateways: { } listed })
            {
                // A name with several addresses is connected to only one of them, so its silos are discovered like any other.
                IPEndPoint[] configured = [.. remote.Clients.Select(static gateway => gateway.Endpoints.ToArray())
                    .Where(static endpoints => endpoints.Length == 1).Select(static endpoints => endpoints[0])];
                lock (gate)
                {
                    plan.Learn(listed, configured);
                }
            }
        }
        catch (Exception exception)
        {
            LogNotListed(surroundings.Logger, remote.Datacenter, exception.Message);
        }
    }

    private async Task UseAsync(int slot, SiloGateway silo)
    {
        try
        {
            await setup.ProbeAsync(remote.Options, silo, stopping.Token);
            var direct = LanesAt(slot);
            try
            {
                await direct.KeepConnectedAsync(silo, stopping.Token);
                await FollowAsync(slot, silo, direct);
            }
            finally
            {
                Learn(slot, null);
                await direct.DisconnectAsync();
            }
        }
        catch (Exception exception)
        {
            if (!stopping.IsCancellationRequested)
            {
                surroundings.Metrics.DiscoveryFailures.Add(1, tag);
            }

            LogNotUsed(surroundings.Logger, silo.Endpoint, remote.Datacenter, exception.Message);
        }

        lock (gate)
        {
            plan.NoteFailed(slot, Now);
        }
    }

    private DiscoveredLanes LanesAt(int slot)
    {
        lock (gate)
        {
            stopping.Token.ThrowIfCancellationRequested();
            return lanes[slot] ??= new(remote, budget, surroundings, setup);
        }
    }

    private async Task FollowAsync(int slot, SiloGateway silo, DiscoveredLanes direct)
    {
        lock (gate)
        {
            plan.NoteConnected(slot, Now);
        }

        LogConnected(surroundings.Logger, silo.Endpoint, remote.Datacenter);
        surroundings.Metrics.DiscoveredSilos.Add(1, tag);
        try
        {
            do
            {
                await direct.KeepConnectedAsync(silo, stopping.Token);
                await ListReplicasAsync(slot, silo, direct.Senders[0].Link);
            }
            while (await PauseAsync());
        }
        finally
        {
            surroundings.Metrics.DiscoveredSilos.Add(-1, tag);
        }
    }

    // A silo that is only slow for a moment keeps its connections, but has no routes until it answers again.
    private async Task ListReplicasAsync(int slot, SiloGateway silo, IDatacenterLink lane)
    {
        try
        {
            if (await AskAsync(lane, told[slot]?.Version ?? NoVersion) is { } changed)
            {
                Learn(slot, changed);
            }
        }
        catch (Exception exception)
        {
            Learn(slot, null);
            LogNotUsed(surroundings.Logger, silo.Endpoint, remote.Datacenter, exception.Message);
        }
    }

    private Task<SiloReplicas?> AskAsync(IDatacenterLink link, long knownVersion)
    {
        if (!link.TryGetGrain<IRaftReceiverGrain>(remote.Datacenter.Value, out var receiver))
        {
            throw new IOException("it is not connected");
        }

        return receiver.ListReplicasAsync(knownVersion, surroundings.Credential)
            .WaitAsync(surroundings.Options.ParcelTimeout, surroundings.Time, link.Lost);
    }

    private void Learn(int slot, SiloReplicas? replicas)
    {
        lock (gate)
        {
            told[slot] = replicas;
            routes = SiloReplicas.RoutesOf(told);
        }
    }

    [LoggerMessage(1441, LogLevel.Debug, "Datacenter {Datacenter} did not list its silos: {Reason}")]
    private static partial void LogNotListed(ILogger logger, DatacenterId datacenter, string reason);

    [LoggerMessage(1442, LogLevel.Information, "Raft messages now go directly to the discovered silo at {Gateway} in {Datacenter}")]
    private static partial void LogConnected(ILogger logger, IPEndPoint gateway, DatacenterId datacenter);

    [LoggerMessage(
        1443, LogLevel.Debug, "Raft messages for the discovered silo at {Gateway} in {Datacenter} use a configured gateway: {Reason}")]
    private static partial void LogNotUsed(ILogger logger, IPEndPoint gateway, DatacenterId datacenter, string reason);
}
