using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>
/// Draws conclusions from the silos' link reports. If any silo of another cluster reaches a silo, calls can take a detour through it.
/// If none does, the silo is unreachable and withdraws. The methods are pure, and safety never depends on them.
/// </summary>
internal static class Reachability
{
    /// <summary>A silo is unreachable only if all witnesses agree. Once it has withdrawn, one of them must confirm its recovery.</summary>
    public static bool IsReachable(ApplicationView view, SiloRecord silo)
    {
        LinkReport[] reports = [.. FindWitnesses(view, silo).Select(view.LinksOf).OfType<LinkReport>()];
        if (reports is [])
        {
            return true;
        }

        return view.IsWithdrawn(silo)
            ? reports.Any(report => report.Recovered.Contains(silo.Id))
            : reports.Any(report => !report.Silent.Contains(silo.Id));
    }

    /// <summary>The silos of all other clusters.</summary>
    public static IEnumerable<SiloRecord> FindWitnesses(ApplicationView view, SiloRecord silo) =>
        view.Silos.Values.Where(other => other.Cluster != silo.Cluster);

    /// <summary>The other silos that are reachable and not drained.</summary>
    public static IEnumerable<SiloRecord> FindAlternatives(ApplicationView view, SiloRecord silo) =>
        view.Silos.Values.Where(other => other != silo && view.IsOpen(other.Cluster) && IsReachable(view, other));

    /// <summary>The silo that should forward calls to a peer that this silo cannot reach. Null if none is needed, or none can.</summary>
    public static SiloRecord? FindDetour(SiloState state, SiloRecord peer, Random random)
    {
        if (state.Links is not { } own || !own.Silent.Contains(peer.Id))
        {
            return null;
        }

        SiloRecord[] detours = [.. FindWitnesses(state.View, peer).Where(CanForward)];
        return detours is [] ? null : detours[random.Next(detours.Length)];

        bool CanForward(SiloRecord other) => other != state.Self && !own.Silent.Contains(other.Id)
            && state.View.LinksOf(other) is { } links && !links.Silent.Contains(peer.Id);
    }

    /// <summary>Describes the broken links for operators.</summary>
    public static IEnumerable<string> FindWarnings(ApplicationView view)
    {
        foreach (var silo in view.Silos.Values.OrderBy(static one => one.Cluster, StringComparer.Ordinal))
        {
            var name = $"Silo {silo.Address} of cluster '{silo.Cluster}'";
            string[] clusters =
            [
                .. FindWitnesses(view, silo).Where(other => view.LinksOf(other)?.Silent.Contains(silo.Id) == true)
                    .Select(static other => $"'{other.Cluster}'").Distinct().Order(StringComparer.Ordinal),
            ];
            if (view.IsWithdrawn(silo))
            {
                yield return IsReachable(view, silo)
                    ? $"{name} was unreachable. It will own global grains again when its links have been stable for a while."
                    : $"{name} is unreachable: no other cluster can reach its relay at {silo.Relay}. Its global grains move elsewhere.";
            }
            else if (clusters.Length > 0)
            {
                yield return $"{name} does not answer silos of {string.Join(", ", clusters)}. Check access to its relay at {silo.Relay}.";
            }
        }
    }
}
