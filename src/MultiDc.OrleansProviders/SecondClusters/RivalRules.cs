using System.Net;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.SecondClusters;

/// <summary>The types of a silo that matter to other clusters.</summary>
/// <param name="Global">They may also run elsewhere, but only as global grains.</param>
/// <param name="Unmarked">They must not run elsewhere.</param>
/// <param name="Marked">They may run elsewhere, but not as global grains.</param>
internal sealed record OwnTypes(string[] Global, string[] Unmarked, string[] Marked);

/// <summary>A silo of another cluster that would have copies of this silo's grains.</summary>
/// <param name="Id">The key of its record, or the id of its lease.</param>
/// <param name="Cluster">Orleans' ClusterId.</param>
/// <param name="Address">Orleans' address of the silo.</param>
/// <param name="Types">The types in question.</param>
/// <param name="Record">Null for a silo that is known by its lease.</param>
internal sealed record Rival(string Id, string Cluster, string Address, string[] Types, StoredSilo? Record);

/// <summary>What a silo does about a rival.</summary>
internal enum RivalVerdict
{
    /// <summary>The rival may have crashed, or may still give up.</summary>
    Wait,

    /// <summary>Delete its record. If it was only paused, it then has to look for rivals again.</summary>
    Remove,

    /// <summary>It runs, so this silo must not.</summary>
    Yield,
}

/// <summary>
/// Decides which of two clusters may run. Each silo first stores its record or takes its lease, and then reads those of the others. So of
/// two that start together, at least one sees the other. Pure.
/// </summary>
internal static class RivalRules
{
    /// <summary>Includes the silos of this cluster, which only its membership can tell apart.</summary>
    /// <param name="own">This silo's types.</param>
    /// <param name="self">This silo's record, if it has one.</param>
    /// <param name="running">All records.</param>
    /// <param name="view">The settings and the leases.</param>
    public static IEnumerable<Rival> Find(OwnTypes own, StoredSilo? self, StoredSilo[] running, ApplicationView view)
    {
        foreach (var other in running.Where(other => self is null || !CanIgnore(self, other)))
        {
            var types = StillOn(own.Global.Concat(own.Unmarked).Intersect(other.Silo.Unmarked.Concat(other.Silo.Marked)));
            if (types is not [])
            {
                yield return new(other.Key, other.Silo.Cluster, other.Silo.Address, types, other);
            }
        }

        // A silo that has its lease only for streams is judged by its record.
        foreach (var other in view.Silos.Values.Where(leased => running.All(one => one.Silo.Address != leased.Address)))
        {
            var types = StillOn(view.ClassesOf(other) is { } classes
                ? own.Unmarked.Intersect(classes.Global.Concat(classes.Cluster)).Concat(own.Marked.Intersect(classes.Global))
                : own.Unmarked.Concat(own.Marked));
            if (types is not [])
            {
                yield return new(other.Id, other.Cluster, other.Address, types, Record: null);
            }
        }

        string[] StillOn(IEnumerable<string> types) => [.. types.Where(type => !AllowsCopies(view.Settings, type))];
    }

    /// <param name="rival">The rival as it is now.</param>
    /// <param name="hasWritten">True if its record has changed since this silo last read it.</param>
    /// <param name="unchangedFor">How long this silo has seen the same record or lease.</param>
    public static RivalVerdict Judge(Rival rival, bool hasWritten, TimeSpan unchangedFor)
    {
        // A record alone proves nothing, because it may come from a crashed silo or from a backup.
        if (hasWritten && rival.Record is { Silo.IsAdmitted: true })
        {
            return RivalVerdict.Yield;
        }

        if (unchangedFor < RunningSilo.TimeToLive)
        {
            return RivalVerdict.Wait;
        }

        return rival.Record is null ? RivalVerdict.Yield : RivalVerdict.Remove;
    }

    // The operator has looked for silos without global grains before the switch began.
    private static bool AllowsCopies(GlobalSettings settings, string type) =>
        settings.IsOffByOperator(type) && (settings with { Off = settings.Next ?? settings.Off }).IsOffByOperator(type);

    // A later candidate waits for this silo. A former process at this silo's port has ended.
    private static bool CanIgnore(StoredSilo self, StoredSilo other) =>
        (!other.Silo.IsAdmitted && other.Created > self.Created)
        || (other.Silo.Host == self.Silo.Host && EndpointOf(other).Equals(EndpointOf(self)));

    private static IPEndPoint EndpointOf(StoredSilo stored) => SiloAddress.FromParsableString(stored.Silo.Address).Endpoint;
}
