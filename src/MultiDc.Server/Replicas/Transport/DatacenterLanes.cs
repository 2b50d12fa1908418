using System.Collections.Frozen;
using MultiDc.Routing;
using MultiDc.Routing.Bulk;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Chooses the outbox of each frame for one datacenter. Each listed gateway regularly tells which replicas its silo runs. A frame goes to
/// the silo of its replica, on the lane of its shard. So a shard's frames stay in order while its route stays. Any other frame goes through
/// the datacenter's gateway. Routes are only hints: a silo forwards what is not for it. <see cref="SiloDiscovery"/> adds routes to silos
/// that are not listed.
/// </summary>
internal sealed partial class DatacenterLanes : IDisposable
{
    private readonly LaneSender common;
    private readonly SiloDiscovery? discovery;

    // By gateway, then by lane. Empty if the common outbox is all that there can be.
    private readonly LaneSender[][] silos = [];
    private readonly SiloReplicas?[] told = [];
    private readonly OutboxSurroundings surroundings;
    private readonly Lock routing = new();
    private readonly CancellationTokenSource stopping = new();
    private volatile FrozenDictionary<ReplicaAddress, int> routes = FrozenDictionary<ReplicaAddress, int>.Empty;

    public DatacenterLanes(IDatacenterLink link, OutboxSurroundings surroundings)
    {
        this.surroundings = surroundings;
        var remote = link as RemoteClusterLink;
        var count = remote is null ? 1 : remote.Clients.Count * remote.LanesPerGateway;
        var budget = new OutboxBudget(surroundings.Options.MaxBytes, count == 1 ? 1 : count + 1);
        common = new(
            link, link.Datacenter.Value, budget, surroundings, remote is not null && count == 1 ? () => OpenBulk(remote, 0) : null);
        Chunks = new(surroundings.Time);
        if (remote is not null && surroundings.Discovery is { } setup)
        {
            discovery = new(remote, budget, surroundings, setup);
        }

        if (remote is null || count == 1)
        {
            return;
        }

        told = new SiloReplicas?[remote.Clients.Count];
        silos = [.. remote.Clients.Select((gateway, silo) => Enumerable.Range(0, remote.LanesPerGateway).Select(lane => new LaneSender(
            new Lane(link.Datacenter, surroundings.Time) { Client = lane == 0 ? gateway : null },
            RaftReceiverGrain.KeyOf(link.Datacenter, lane), budget, surroundings, () => OpenBulk(remote, silo))).ToArray())];
        foreach (var silo in Enumerable.Range(0, silos.Length))
        {
            _ = Background.Begin(() => FollowAsync(remote, silo));
        }
    }

    /// <summary>The connection to the datacenter.</summary>
    public IDatacenterLink Link => common.Link;

    /// <summary>Limits the snapshot chunks of a stretched cluster, which has no connection for bulk calls.</summary>
    public CallWindow Chunks { get; }

    /// <inheritdoc cref="LaneSender.Send"/>
    public void Send(ReplicaSender sender, ReplicaId to, IReadOnlyList<RaftMessage> messages)
    {
        var lane = LaneOf(AddressOf(sender, to));
        (lane is { Link.IsUp: true } ? lane : common).Send(sender, to, messages);
    }

    /// <inheritdoc cref="IRaftTransport.HasQueued"/>
    public bool HasQueued(ReplicaSender sender, ReplicaId to)
    {
        var replica = AddressOf(sender, to);
        return common.HasQueued(replica) || (LaneOf(replica) is { Link.IsUp: true } lane && lane.HasQueued(replica));
    }

    public void Dispose()
    {
        stopping.Cancel();
        discovery?.Dispose();
        foreach (var outbox in silos.SelectMany(static lanes => lanes).Append(common))
        {
            outbox.Dispose();
        }
    }

    private Lane OpenBulk(RemoteClusterLink remote, int silo) =>
        new(remote.Datacenter, surroundings.Time) { Client = remote.OpenLane(silo) };

    private ReplicaAddress AddressOf(ReplicaSender sender, ReplicaId to) =>
        new(sender.Address.Shard, Link.Datacenter, Math.Max(1, GroupMembers.OrdinalOf(to)));

    private static LaneSender? LaneAmong(LaneSender[]? lanes, ReplicaAddress replica) =>
        lanes?[(uint)(replica.Shard.Keyspace.GetHashCode(StringComparison.Ordinal) + replica.Shard.Number) % lanes.Length];

    private LaneSender? LaneOf(ReplicaAddress replica) =>
        LaneAmong(discovery?.LanesOf(replica), replica) is { Link.IsUp: true } direct ? direct : LaneAmong(LanesOf(replica), replica);

    private LaneSender[]? LanesOf(ReplicaAddress replica) =>
        silos.Length == 0 ? null : silos.Length == 1 ? silos[0] : routes.TryGetValue(replica, out var silo) ? silos[silo] : null;

    private async Task FollowAsync(RemoteClusterLink remote, int silo)
    {
        var gateway = remote.Clients[silo];
        var connection = CancellationToken.None;
        while (!stopping.IsCancellationRequested)
        {
            await Task.Delay(surroundings.Options.RouteRefreshPeriod, surroundings.Time, stopping.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // A new connection may lead to another process, whose versions mean something else.
            if (connection != gateway.Lost)
            {
                connection = gateway.Lost;
                Learn(silo, null);
            }

            try
            {
                if (silos[silo][0].Link.IsUp && !stopping.IsCancellationRequested)
                {
                    foreach (var outbox in silos[silo])
                    {
                        ((Lane)outbox.Link).Client ??= remote.OpenLane(silo);
                    }

                    await AskAsync(silo, connection).ConfigureAwait(false);
                }
            }
            catch (Exception exception)
            {
                LogNotTold(surroundings.Logger, gateway.Gateway, exception.Message);
                Learn(silo, null);
            }
        }
    }

    private async Task AskAsync(int silo, CancellationToken lost)
    {
        if (silos.Length > 1 && silos[silo][0].Link.TryGetGrain<IRaftReceiverGrain>(Link.Datacenter.Value, out var receiver)
            && await receiver.ListReplicasAsync(told[silo]?.Version ?? -1, surroundings.Credential)
                .WaitAsync(surroundings.Options.ParcelTimeout, surroundings.Time, lost).ConfigureAwait(false) is { } changed)
        {
            Learn(silo, changed);
        }
    }

    private void Learn(int silo, SiloReplicas? replicas)
    {
        lock (routing)
        {
            told[silo] = replicas;
            routes = SiloReplicas.RoutesOf(told);
        }
    }

    [LoggerMessage(1440, LogLevel.Debug, "Gateway {Gateway} did not list its replicas. Their messages may take a detour: {Reason}")]
    private static partial void LogNotTold(ILogger logger, string gateway, string reason);
}
