using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Simulation.Availability;

/// <summary>Carries a silo's frames, snapshot chunks and probes to the silos that host their receivers.</summary>
internal sealed class SiloTransport(AvailabilityWorld world, Silo silo) : IRaftTransport, IProbeCalls
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);

    public void Send(ReplicaSender sender, IReadOnlyList<RaftMessage> messages)
    {
        foreach (var to in messages.Select(static message => message.To).Distinct())
        {
            var peer = world.GroupOf(sender.Address.Shard).Find(to);
            var frame = sender.Frame(to, messages);
            world.Log.Tell($"{sender.Address} -> {peer}: {string.Join("; ", messages.Where(one => one.To == to).Select(MessageText.Of))}");
            silo.Links.To(peer.Silo).Connection.Send(frame.Messages.Length, () => peer.Running?.TryTake(frame));
        }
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
}
