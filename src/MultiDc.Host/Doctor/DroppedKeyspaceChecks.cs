using MultiDc.OrleansProviders.Applications;

namespace MultiDc.Host.Doctor;

/// <summary>Finds running applications whose keyspace was dropped, while that can still be undone.</summary>
internal static class DroppedKeyspaceChecks
{
    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        if (facts.Ring is not { } ring)
        {
            yield break;
        }

        // If a keyspace has the name again, the dropped one was replaced.
        var drops = ring.DroppedKeyspaces.GroupBy(static one => one.Keyspace.Name).Where(same => !ring.TryGetKeyspace(same.Key, out _));
        foreach (var same in drops)
        {
            if (facts.Applications.FirstOrDefault(one => Needs(facts, one, same.Key)) is { } application)
            {
                var last = same.MaxBy(static one => one.DroppedIn.Value)!;
                var choice = same.Count() > 1 ? $" --drop {last.DroppedIn.Value}" : "";
                yield return new(
                    Severity.Critical, Check.Applications,
                    $"Application {application.Name} is running, but its keyspace {same.Key} was dropped, so its grains cannot read or "
                    + $"write their state. The keyspace will be erased in {Counted.Of(last.HoursLeft, "hour")}",
                    facts.Command($"keyspace restore {same.Key}{choice}"));
            }
        }
    }

    // A dropped keyspace cannot be read, so only its name tells whose it was.
    private static bool Needs(SystemFacts facts, ApplicationFacts membership, string dropped)
    {
        var isRunning = membership.Members.Any(member => member.MayRunAt(facts.At));
        var hasItsName = ApplicationLayout.Of(membership.Name, null, null).Keyspace == dropped
            || ApplicationLayout.Of(dropped, null, null).MembershipKeyspace == membership.Keyspace.Name;
        var usesAnother = facts.Applications.Any(one => one.Name == membership.Name && one.IsInUse);
        return isRunning && hasItsName && !usesAnother;
    }
}
