using MultiDc.Storage;

namespace MultiDc.Simulation;

/// <summary>
/// With ample space, no absence costs a snapshot. Nobody goes on reading entries that are gone. A healthy group keeps no backlog.
/// </summary>
internal sealed class Backlogs(SimulatedWorld world)
{
    private readonly Dictionary<(SimulatedStorage, LogIndex), int> readsInVain = [];
    private RunRandom? damage;

    // The members that every leader had in its group. A leader that came later lacks the log before its snapshot, so it ends the check.
    private HashSet<ReplicaId>? founders;

    public void Observe(RaftNode node)
    {
        if (node.Role == RaftRole.Leader && world.Plan.Backlog is { IsAmple: true })
        {
            founders ??= [.. node.Configuration.Members];
            var isFounder = founders.Contains(node.Id);
            founders.RemoveWhere(id => !isFounder || !node.Configuration.Contains(id));
        }
    }

    public void SendingSnapshot(ReplicaProcess process, SimulatedReplica to)
    {
        // A fenced activation sees how its successor shortens the backlog.
        if (founders?.Contains(to.Id) == true && process.Storage!.IsLatest)
        {
            world.Violations.Report(nameof(Backlogs), $"{process} sends {to} a snapshot, although there was room for all that it missed");
        }
    }

    /// <exception cref="StoreCorruptedException">Now and then, if the plan says so.</exception>
    public void Read(SimulatedStorage opening, LogIndex after, BacklogPage? page)
    {
        world.RareEvents.Hit(page is null ? RareEvent.BacklogGoneUnderRead : RareEvent.BacklogRead);

        // One read for each follower may have been under way when the entries went.
        if (page is null && (readsInVain[(opening, after)] = readsInVain.GetValueOrDefault((opening, after)) + 1) > world.Replicas.Count)
        {
            world.Violations.Report(nameof(Backlogs), $"{opening.Process} reads after {after} again and again, where its log is truncated");
        }

        if ((damage ??= world.Random.Branch(5_000_000)).Chance(world.Plan.Backlog!.DamageChance))
        {
            world.RareEvents.Hit(RareEvent.BacklogDamaged);
            throw new StoreCorruptedException(opening.Replica, "log", "its checksum is wrong");
        }
    }

    /// <summary>A member of the converged group that still has a backlog. Null also if a lost member may need it.</summary>
    public SimulatedReplica? FindNeedless()
    {
        var members = world.Leader?.Pump!.Node.Configuration.Members.Select(world.ReplicaWith).ToList() ?? [];
        return members.Exists(static member => member.IsLost)
            ? null
            : members.Find(static member => member.Process?.Storage?.Backlog.SizeBytes > 0);
    }
}
