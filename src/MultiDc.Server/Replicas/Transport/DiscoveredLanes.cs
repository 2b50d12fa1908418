using System.Collections.Concurrent;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// The lanes of one slot of a <see cref="DiscoveryPlan"/>. A lane gets a connection only after its peer has been verified, and such a
/// connection is never replaced behind the lane's back. The outboxes outlive the connections, because they hold part of the budget.
/// </summary>
internal sealed class DiscoveredLanes : IDisposable
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    private readonly RemoteClusterLink remote;
    private readonly DiscoverySetup setup;
    private readonly TimeProvider time;

    // An outbox adds its lane for bulk data when it first needs it.
    private readonly ConcurrentQueue<Lane> lanes = new();

    public DiscoveredLanes(RemoteClusterLink remote, OutboxBudget budget, OutboxSurroundings surroundings, DiscoverySetup setup)
    {
        this.remote = remote;
        this.setup = setup;
        time = surroundings.Time;
        budget.AddOutboxes(remote.LanesPerGateway);
        Senders = [.. Enumerable.Range(0, remote.LanesPerGateway)
            .Select(lane => new LaneSender(AddLane(), RaftReceiverGrain.KeyOf(remote.Datacenter, lane), budget, surroundings, AddLane))];
    }

    public LaneSender[] Senders { get; }

    /// <summary>Connects the lanes that have no connection yet. Throws if one fails, or if an earlier connection has been closed.</summary>
    public async Task KeepConnectedAsync(SiloGateway silo, CancellationToken stopping)
    {
        foreach (var lane in lanes)
        {
            lane.Client ??= await ConnectAsync(silo, stopping);
            if (lane.Client.Silo is null)
            {
                throw new IOException("the connection was closed");
            }
        }
    }

    public Task DisconnectAsync()
    {
        var closings = new List<Task>();
        foreach (var lane in lanes)
        {
            if (lane.Client is { } client)
            {
                lane.Client = null;
                closings.Add(remote.CloseAsync(client));
            }
        }

        return Task.WhenAll(closings);
    }

    public void Dispose() => Array.ForEach(Senders, static sender => sender.Dispose());

    private Lane AddLane()
    {
        var lane = new Lane(remote.Datacenter, time);
        lanes.Enqueue(lane);
        return lane;
    }

    private async Task<GatewayClient> ConnectAsync(SiloGateway silo, CancellationToken stopping)
    {
        var client = remote.OpenUnlisted(silo.Endpoint.ToString());
        try
        {
            await client.FirstAnswer.WaitAsync(ConnectTimeout, time, stopping);
            var answerer = await IdentifyAsync(client, silo, stopping);
            return answerer == Answerer.ExpectedSilo ? client : throw new IOException($"the wrong peer has answered ({answerer})");
        }
        catch
        {
            await remote.CloseAsync(client);
            throw;
        }
    }

    private async Task<Answerer> IdentifyAsync(GatewayClient client, SiloGateway silo, CancellationToken stopping)
    {
        var grains = client.Grains ?? throw new IOException("the connection was closed");
        var challenge = Guid.NewGuid();
        var proof = await grains.Get<IHomeRegisterGrain>(remote.Datacenter.Value).ProveAsync(challenge)
            .WaitAsync(ConnectTimeout, time, stopping);
        return DiscoveryPlan.Judge(
            silo.Silo, client.Silo, setup.ReadIdentity(), client.System?.Identity, setup.Gate.IsProof(proof, remote.Datacenter, challenge));
    }
}
