namespace MultiDc.Simulation.Backups;

/// <summary>Checks each deletion by a writer against what the manual promises of <c>Keep</c>.</summary>
internal sealed class RetentionPromise(BackupWorld world)
{
    private const string Check = "RetentionKeeps";

    public void CheckDeletion(string name, ModelSystem deleter)
    {
        if (world.Ledger.Find(name) is not { Segment.HasPoint: true } deleted)
        {
            return;
        }

        world.Counts.Hit("PointDeleted");
        var limit = world.Events.Now - world.Plan.Keep;
        if (deleted.StoredAt > limit)
        {
            world.Report(Check, $"{name} is deleted after {world.Events.Now - deleted.StoredAt}, but Keep is {world.Plan.Keep}");
        }

        if (deleted.Writer != deleter && (deleted.Writer != deleter.Original || deleted.LastWrite > deleter.CreatedAt))
        {
            world.Report(Check, $"{deleter} deletes {name}, which belongs to {deleted.Writer}");
        }

        var others = world.Ledger.Points
            .Where(one => one.Chain != deleted.Chain && one.Chain.System == deleted.Chain.System)
            .Where(one => one.Chain.Origin == deleted.Chain.Origin)
            .ToArray();
        if (!others.Any(one => one.StoredAt <= limit))
        {
            world.Report(Check, $"without {name}, no point of its keyspace is as old as Keep");
        }

        var hasDamage = world.Ledger.Damaged.Any(chain => chain.Origin == deleted.Chain.Origin);
        if (!hasDamage && others.All(one => one.LastWrite < deleted.LastWrite))
        {
            world.Report(Check, $"{name} has writes that no other point has");
        }

        // Retention reads a replacement once it is old enough, so it cannot know of later damage.
        if (others.All(one => one.UnreadableSince < one.StoredAt + world.Plan.Keep))
        {
            world.Report(Check, $"{name} is deleted, although all other points of its keyspace are damaged");
        }
    }
}
