using MultiDc.Server.Basics;
using MultiDc.Storage;

namespace MultiDc.Server.Pump;

/// <summary>
/// A replica's <see cref="ReplicaStamp"/>, which any thread may read. So its silo answers probes without waking the pump.
/// <para>
/// A leader of term T sends a probe after a read has come. It counts "yes" like an answered heartbeat (<see cref="RaftNode.ReportProbe"/>).
/// Here is why that is safe, without any clock:
/// <list type="number">
/// <item>The pump publishes its term before it writes or sends anything of that term. So if the published term is T, this opening has not
/// helped a later leader: not with a vote, an acknowledgement or a heartbeat's answer. Nor does it lead a later term itself.</item>
/// <item>Earlier openings have not either. They said only what was durable, and this one began with the term of the store. If the store
/// was rolled back, the leader has not accepted this opening, gets no frames from it, and never asks for it.</item>
/// <item>There is no later opening, because the store confirms the epoch for each answer. A store that would have to ask another process,
/// such as PostgreSQL, has no stamps.</item>
/// <item>The answer is about this opening alone, whose id is random. A silo that was restarted, or that gets the probe by mistake, does not
/// know the id. Nor does the silo of a replica that was closed, moved or dropped. They all say "no".</item>
/// <item>So when the read came, the followers that say "yes" had helped no later leader. With the leader they are a quorum, and each quorum
/// of a later leader contains one of them. So no later leader had committed anything.</item>
/// </list>
/// </para>
/// The replica need not be awake, hold any state, or know its leader. So quiesced replicas and witnesses answer too.
/// </summary>
internal sealed class PublishedStamp(LocalStamps? silo, Guid openingId, IReplicaStorage storage)
{
    private ulong term;
    private bool isAdded;

    /// <summary>Publishes the node's term. Call this on the pump's turn, before anything of a Ready is written or sent.</summary>
    public void Publish(Term current)
    {
        if (current.Value != term)
        {
            // A full fence: no processor may see a message of this term before it sees the term.
            Interlocked.Exchange(ref term, current.Value);
        }

        if (!isAdded && silo is not null && storage.CanBeReadAnywhere)
        {
            isAdded = true;
            silo.Add(openingId, this);
        }
    }

    /// <summary>The pump has ended.</summary>
    public void Revoke() => silo?.Remove(openingId, this);

    /// <summary>True if the replica is in this term, and this opening is its newest. Can be called from any thread.</summary>
    public async ValueTask<bool> HoldsAsync(ulong askedTerm)
    {
        try
        {
            await storage.ConfirmEpochAsync();
            return Volatile.Read(ref term) == askedTerm;
        }
        catch (Exception exception) when (exception is FencedException or IOException or ObjectDisposedException)
        {
            // The leader sends a heartbeat instead. Then the pump meets the same, and reports it.
            return false;
        }
    }
}
