using System.Collections.Immutable;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Simulation.Availability;

/// <summary>Carries a silo's frames through the product's <see cref="LaneSender"/>, and its chunks and probes as calls.</summary>
internal sealed class SiloTransport(AvailabilityWorld world, Silo silo) : IRaftTransport, IProbeCalls
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);
    private static readonly OutboxOptions Outbox = new() { MaxBytes = 64 * 1024 * 1024 };

    private readonly Dictionary<Silo, LaneSender> lanes = [];

    public void Send(ReplicaSender sender, IReadOnlyList<RaftMessage> messages)
    {
        foreach (var to in messages.Select(static message => message.To).Distinct())
        {
            var peer = world.GroupOf(sender.Address.Shard).Find(to);
            world.Log.Tell($"{sender.Address} -> {peer}: {string.Join("; ", messages.Where(one => one.To == to).Select(MessageText.Of))}");
            LaneTo(peer.Silo).Send(sender, to, messages);
        }
    }

    public bool HasQueued(ReplicaSender sender, ReplicaId to)
    {
        var peer = world.GroupOf(sender.Address.Shard).Find(to);
        return LaneTo(peer.Silo).HasQueued(peer.Address);
    }

    public Task<SnapshotChunkReply> SendChunkAsync(ReplicaSender sender, ReplicaId to, SnapshotChunk chunk, TimeSpan timeout)
    {
        var peer = world.GroupOf(sender.Address.Shard).Find(to);
        var bytes = chunk.Rows.Sum(static row => (long)row.Key.Length + row.Value.Length);
        return CallAsync(peer.Silo, TakeAsync, timeout, bytes);

        Task<SnapshotChunkReply> TakeAsync() => peer.Running?.TakeChunkAsync(chunk) ?? Task.FromResult(new SnapshotChunkReply(false));
    }

    public Task<ImmutableArray<bool>> ProbeAsync(ReplicaAddress via, IReadOnlyList<ProbeQuestion> questions)
    {
        var peer = world.Replicas[via.ToString()].Silo;
        return CallAsync(peer, () => peer.Stamps.AnswerAsync([.. questions.Select(static question => question.Stamp)]), ProbeTimeout);
    }

    public Task<T> CallAsync<T>(Silo peer, Func<Task<T>> serve, TimeSpan timeout, long bytes = 0) =>
        silo.Links.To(peer).Connection.CallAsync(bytes, serve).WaitAsync(timeout, silo.Machine);

    private LaneSender LaneTo(Silo peer)
    {
        if (!lanes.TryGetValue(peer, out var lane))
        {
            var light = silo.Links.To(peer);
            var surroundings = new OutboxSurroundings(default, Outbox, silo.Machine.Scheduler, silo.Machine, world.Metrics, world.Logger)
            {
            };
            lanes[peer] = lane = new(
                new ModelLane(world, light), peer.Datacenter.Value, new(Outbox.MaxBytes, 1), surroundings,
                light.IsWithinCluster ? null : () => new ModelLane(world, new(world, silo.Machine, peer)));
        }

        return lane;
    }
}
