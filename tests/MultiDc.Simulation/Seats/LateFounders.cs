using MultiDc.Server.Basics;

namespace MultiDc.Simulation;

/// <summary>
/// Lets the product found the group during the run, while one datacenter is down. That datacenter returns later, perhaps with empty disks.
/// Any silo may become a founder, so each founder's id belongs to a placeholder without data until a store has opened the replica with it.
/// </summary>
internal sealed class LateFounders(SeatedGroup group, RunRandom random)
{
    /// <summary>The absent datacenter is back by then.</summary>
    public static readonly TimeSpan LongestAbsence = TimeSpan.FromSeconds(150);

    private readonly SimulatedWorld world = group.World;
    private readonly List<SimulatedReplica> placeholders = [];

    public void Begin()
    {
        foreach (var founder in world.Replicas.Where(static replica => !replica.Id.IsNone).ToArray())
        {
            group.Vacate(founder, founder.Disk);
            founder.Disk = world.NewDisk(founder.Number);
            placeholders.Add(founder);
        }

        var absent = random.Next(world.Plan.Shape.DatacenterCount);
        int[] silos = [.. world.Replicas.Where(silo => silo.Datacenter == absent).Select(static silo => silo.Number)];
        foreach (var silo in silos)
        {
            world.Replicas[silo].DownHolds++;
        }

        world.Conversation.Tell($"ABSENT is datacenter {absent + 1}");
        world.Events.After(random.Between(TimeSpan.FromSeconds(5), LongestAbsence), () => Return(silos));
    }

    /// <summary>A store has opened a replica with the founder's id. Its silo continues with that id.</summary>
    public void Founded(SimulatedReplica candidate)
    {
        var id = GroupMembers.IdOf(candidate.Address.Place);
        world.Checks.Seats.Opened(candidate, id);
        world.Events.After(TimeSpan.Zero, () =>
        {
            if (world.Replicas[candidate.Number] != candidate)
            {
                return;
            }

            if (placeholders.RemoveAll(placeholder => placeholder.Id == id) > 0)
            {
                CountCircumstances();
            }

            group.Occupy(group.Vacate(candidate, candidate.Disk), candidate.Address, id);
        });
    }

    /// <summary>
    /// Whether the group survives the loss of this silo's disk. The store may be the home of a replica that it has not founded yet, so that
    /// founder counts as lost from now on.
    /// </summary>
    public bool TryLose(SimulatedReplica silo)
    {
        var unfounded = placeholders.Where(placeholder => placeholder.Datacenter == silo.Datacenter && !placeholder.IsLost).ToArray();
        if (unfounded is [])
        {
            return Survival.CanLose(silo, world);
        }

        if (unfounded is not [var founder] || !Survival.CanLose(founder, world))
        {
            return false;
        }

        founder.IsLost = true;
        founder.IsLost = Survival.CanLose(silo, world);
        return founder.IsLost;
    }

    private void Return(int[] silos)
    {
        var isWiped = random.OneIn(3);
        world.Conversation.Tell($"THE ABSENT DATACENTER RETURNS{(isWiped ? " with empty disks" : "")}");
        world.RareEvents.HitIf(isWiped, RareEvent.FounderReturnedWiped);
        foreach (var number in silos)
        {
            var silo = isWiped ? group.Vacate(world.Replicas[number], world.NewDisk(number)) : world.Replicas[number];
            silo.DownHolds--;
            world.StartIfDown(silo);
        }
    }

    private void CountCircumstances()
    {
        world.RareEvents.HitIf(world.Checks.Committed.Last > 0, RareEvent.FoundedLate);
        world.RareEvents.HitIf(world.RareEvents.Counts[(int)RareEvent.LogCompacted] > 0, RareEvent.FoundedAfterCompaction);
        world.RareEvents.HitIf(world.RareEvents.Counts[(int)RareEvent.MovedAway] > 0, RareEvent.FoundedAfterPeerMoved);
    }
}
