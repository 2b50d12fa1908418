using System.Collections.Frozen;
using System.Diagnostics.CodeAnalysis;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>
/// Sends the messages of replicas, as grain calls. Raft messages travel in parcels, with outboxes for each datacenter, and snapshot
/// chunks one by one. The outboxes follow the datacenters, which operators can add and remove.
/// </summary>
internal sealed class GrainRaftTransport : IRaftTransport, IDisposable
{
    private readonly IDatacenterLinks links;
    private readonly SiloAuthenticator gate;
    private readonly TimeProvider time;
    private readonly Func<IDatacenterLink, DatacenterLanes> open;
    private readonly Lock following = new();
    private volatile Ways ways = new(
        FrozenDictionary<ReplicaId, DatacenterId>.Empty, FrozenDictionary<DatacenterId, DatacenterLanes>.Empty);
    private bool isDisposed;

    // Never changed, only replaced, because pumps read it for every message.
    private sealed record Ways(
        FrozenDictionary<ReplicaId, DatacenterId> Datacenters, FrozenDictionary<DatacenterId, DatacenterLanes> Outboxes);

    public GrainRaftTransport(
        IDatacenterLinks links, SiloAuthenticator gate, OutboxOptions options, TaskScheduler scheduler, TimeProvider time,
        ReplicaMetrics metrics, ILogger<GrainRaftTransport> logger, DiscoverySetup? discovery = null)
    {
        this.links = links;
        this.gate = gate;
        this.time = time;
        open = link => new(
            link, new(gate.Own, options, scheduler, time, metrics, logger) { Discovery = discovery });
        links.DatacentersChanged += Follow;
        Follow();
    }

    public void Send(ReplicaSender sender, IReadOnlyList<RaftMessage> messages)
    {
        // Group them by hand, because this runs very often, and a group has only a few members.
        for (var i = 0; i < messages.Count; i++)
        {
            var to = messages[i].To;
            var first = true;
            for (var j = 0; j < i && first; j++)
            {
                first = messages[j].To != to;
            }

            if (first && LanesTo(sender, to) is { } outbox)
            {
                outbox.Send(sender, to, messages);
            }
        }
    }

    public bool HasQueued(ReplicaSender sender, ReplicaId to) => LanesTo(sender, to)?.HasQueued(sender, to) ?? false;

    public async Task<SnapshotChunkReply> SendChunkAsync(ReplicaSender sender, ReplicaId to, SnapshotChunk chunk, TimeSpan timeout)
    {
        try
        {
            if (TryGetPeer(sender, to, out var peer))
            {
                return await DeliverAsync(LanesTo(sender, to), peer, chunk, timeout);
            }

            // A refusal ends the whole snapshot. One that has begun outlasts a new connection.
            return chunk.Number == 0 ? new SnapshotChunkReply(false) : throw new IOException("its datacenter is not connected");
        }
        catch (Exception exception) when (exception is not TimeoutException)
        {
            // A broken connection fails immediately, and may soon be back. So wait as if there were no answer, and do not retry at once.
            await Task.Delay(timeout, time);
            throw new TimeoutException($"the chunk was not delivered: {exception.Message}", exception);
        }
    }

    public void Dispose()
    {
        links.DatacentersChanged -= Follow;
        lock (following)
        {
            isDisposed = true;
            foreach (var outbox in ways.Outboxes.Values)
            {
                outbox.Dispose();
            }
        }
    }

    // The time that a chunk waits for a narrow network does not count, because sending it again would only add to the queue.
    private async Task<SnapshotChunkReply> DeliverAsync(
        DatacenterLanes? lanes, IReplicaPeerGrain peer, SnapshotChunk chunk, TimeSpan timeout)
    {
        if (lanes?.Link is SameClusterLink stretched && stretched.Datacenter != links.Local)
        {
            var load = chunk.Weigh();
            var begun = await lanes.Chunks.TryBeginAsync(
                load.RequestBytes, load.Timeout / 2, isPaced: false, () => peer.DeliverChunkAsync(chunk, gate.Own).WaitAsync(timeout, time),
                () => peer.ProbeAsync([], gate.Own)) ?? throw new TimeoutException("the chunk has waited too long for the network");
            return await begun;
        }

        var delivery = peer.DeliverChunkAsync(chunk, gate.Own);
        do
        {
            await ((Task)delivery).WaitAsync(timeout, time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
        while (!delivery.IsCompleted && lanes?.Link is RemoteClusterLink { IsSendingBulk: true });
        return await delivery.WaitAsync(TimeSpan.Zero);
    }

    private DatacenterLanes? LanesTo(ReplicaSender sender, ReplicaId to) =>
        TryFind(sender, to, out var datacenter) && ways.Outboxes.TryGetValue(datacenter, out var lanes) ? lanes : null;

    private void Follow()
    {
        lock (following)
        {
            if (isDisposed)
            {
                return;
            }

            // Include the local datacenter: its other silos may have further replicas of the same shards.
            var (before, outboxes) = (ways.Outboxes, new Dictionary<DatacenterId, DatacenterLanes>());
            var datacenters = links.Datacenters;
            foreach (var datacenter in datacenters)
            {
                // If there is no link, the datacenter has just been removed, and this is called again.
                if (links.TryGetLink(datacenter, out var link))
                {
                    outboxes.Add(datacenter, before.TryGetValue(datacenter, out var outbox) && outbox.Link == link ? outbox : open(link));
                }
            }

            ways = new(datacenters.ToFrozenDictionary(GroupMembers.IdOf), outboxes.ToFrozenDictionary());
            foreach (var outbox in before.Values.Except(outboxes.Values))
            {
                outbox.Dispose();
            }
        }
    }

    private bool TryGetPeer(ReplicaSender sender, ReplicaId to, [NotNullWhen(true)] out IReplicaPeerGrain? peer)
    {
        peer = null;
        return TryFind(sender, to, out var datacenter)
            && links.TryGetLink(datacenter, out var link)
            && link.TryGetGrain(new ReplicaAddress(sender.Address.Shard, datacenter, GroupMembers.OrdinalOf(to)).ToString(), out peer);
    }

    private bool TryFind(ReplicaSender sender, ReplicaId to, out DatacenterId datacenter)
    {
        if (!ways.Datacenters.TryGetValue(to, out datacenter) && sender.Members?.DatacenterOf(to) is { } learned)
        {
            datacenter = learned;
        }

        return datacenter.Value is not null;
    }
}
