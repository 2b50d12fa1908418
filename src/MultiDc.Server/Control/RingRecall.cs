using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Finds the newest ring that any silo of this datacenter has seen, also before it was restarted. If the ring's shard has lost the ring,
/// the system continues with the newest one that is found. A keyspace that is missing there would look dropped. So it is better to give no
/// answer than an old one.
/// </summary>
internal sealed class RingRecall(ISiloStores stores, ISiloTopology topology, IDatacenterLinks links, TimeProvider time)
{
    /// <summary>How long after its own start a silo waits for those that the ring lists.</summary>
    public static readonly TimeSpan StartingTime = TimeSpan.FromMinutes(1);

    private readonly long startedAt = time.GetTimestamp();

    /// <returns>The ring. Its version is zero if no silo has seen one.</returns>
    /// <exception cref="Exception">A silo does not answer, or has not started yet.</exception>
    public async Task<RingSnapshot> FindAsync()
    {
        SiloPlace[] silos = [.. topology.SilosOf(links.Local)];
        if (silos.Length == 0)
        {
            throw new InvalidOperationException("no silo of this datacenter can answer yet");
        }

        var newest = RingMender.FindNewest(await stores.GetRingsAsync(silos)) ?? RingSnapshot.Empty;
        var missing = newest.Members
            .Where(member => member.Datacenter == links.Local && silos.All(silo => silo.Name != member.Silo)).ToArray();
        return missing.Length == 0 || time.GetElapsedTime(startedAt) >= StartingTime
            ? newest
            : throw new InvalidOperationException(
                "these silos may know a newer ring, and have not started yet: "
                + string.Join(", ", missing.Select(static one => one.Silo)));
    }
}
