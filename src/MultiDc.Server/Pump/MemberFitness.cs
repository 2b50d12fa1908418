using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>What the other members of a group last reported about their silos. Any thread may use it.</summary>
internal sealed class MemberFitness
{
    private ImmutableDictionary<ReplicaId, Fitness> reported = ImmutableDictionary<ReplicaId, Fitness>.Empty;

    public Fitness Of(ReplicaId member) => reported.TryGetValue(member, out var fitness) ? fitness : Fitness.Healthy;

    public void Learn(ReplicaId member, Fitness fitness)
    {
        if (Of(member) != fitness)
        {
            ImmutableInterlocked.Update(ref reported, static (all, one) => all.SetItem(one.member, one.fitness), (member, fitness));
        }
    }
}
