using MultiDc.Server.Basics;

namespace MultiDc.Simulation;

/// <summary>
/// While replicas move, each seat has exactly one voter in each configuration. Otherwise the loss of one datacenter could take too many.
/// Whoever gets a vote has the log up to the configuration in which it was a learner (§4.2.1).
/// And a Raft id belongs to one store for ever.
/// </summary>
internal sealed class SeatsHaveVoters(SimulatedWorld world)
{
    private readonly Dictionary<ReplicaId, Guid> stores = [];

    public void Opened(SimulatedReplica replica, ReplicaId id)
    {
        var store = replica.Disk.Identity.StoreId;
        if (!stores.TryAdd(id, store) && stores[id] != store)
        {
            Report($"{replica} with id {id} is on store {store}, and was on store {stores[id]}");
        }
    }

    /// <summary>A leader writes a configuration.</summary>
    public void Writing(ReplicaProcess leader, GroupConfiguration before, LogIndex beforeAt, GroupConfiguration next)
    {
        var seats = world.Seats!.Descriptor.Places;
        var taken = next.Voters.Select(voter => world.ReplicaWith(voter).Address.Place.Seat()).Distinct().Count();
        if (next.Voters.Length != seats.Length || taken != seats.Length)
        {
            Report($"{leader} writes {next}, whose voters have {taken} of {seats.Length} seats");
        }

        foreach (var voter in next.Voters.Where(voter => !before.IsVoter(voter)).Select(world.ReplicaWith))
        {
            if (!voter.IsLost
                    && !(voter.Disk.Replicas.TryGetValue(voter.StoreName, out var image) && image.Durable?.LastIndex >= beforeAt.Value))
            {
                Report($"{leader} gives {voter} a vote, which does not know the configuration at {beforeAt} yet");
            }
        }
    }

    private void Report(string what) => world.Violations.Report(nameof(SeatsHaveVoters), what);
}
