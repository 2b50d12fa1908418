namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>Compares the grain classes that the silos of an application report. Pure.</summary>
internal static class DeployedClasses
{
    private const int MaxNamesShown = 20;

    /// <summary>Why global grains cannot be turned on. Null if all silos agree on which types are global.</summary>
    public static string? FindObjection(ApplicationView view) =>
        FindDisagreements(view).Select(static one => $"{one.Description}. Finish the rollout first").FirstOrDefault();

    /// <summary>The types that can have two activations although the application's code makes them global.</summary>
    public static IEnumerable<string> FindWarnings(ApplicationView view)
    {
        foreach (var one in FindDisagreements(view).Where(one => !view.Settings.IsOff(GrainType.Create(one.Type))))
        {
            yield return $"{one.Description}, so a grain can have two activations. Run 'multidc grains off' for this type, "
                + "deploy the same setting to all silos, and then run 'multidc grains on'.";
        }
    }

    /// <summary>Those warnings, and the ones that silos report about themselves.</summary>
    public static string[] FindAllWarnings(ApplicationView view) =>
        [.. FindWarnings(view).Union(view.Silos.Keys.SelectMany(id => view.Statuses.GetValueOrDefault(id)?.Warnings ?? []))];

    /// <summary>Describes the first name that no silo has as a type. Null if there is none, or if the silos do not tell.</summary>
    public static string? FindUnknownType(ApplicationView view, IEnumerable<string> names)
    {
        if (view.Silos.Count == 0 || view.Silos.Values.Any(silo => view.ClassesOf(silo) is null))
        {
            return null;
        }

        string[] known = [.. AllOf(view).SelectMany(static one => one.Global.Concat(one.Cluster)).Distinct()];
        return names.Except([.. known, .. view.Settings.Off, GlobalSettings.AllTypes]).FirstOrDefault() is { } unknown
            ? $"no silo has the grain type '{unknown}'. Orleans calls a class CartGrain 'cart'. Known types: {List(known)}"
            : null;
    }

    private static IEnumerable<SiloClasses> AllOf(ApplicationView view) => view.Silos.Values.Select(view.ClassesOf).OfType<SiloClasses>();

    private static string List(string[] names)
    {
        var shown = string.Join(", ", names.Order(StringComparer.Ordinal).Take(MaxNamesShown).DefaultIfEmpty("none"));
        return names.Length > MaxNamesShown ? $"{shown} and {names.Length - MaxNamesShown} more" : shown;
    }

    private static IEnumerable<Disagreement> FindDisagreements(ApplicationView view)
    {
        var reporting = view.Silos.Values.Where(silo => view.Statuses.ContainsKey(silo.Id))
            .OrderBy(static silo => silo.Cluster, StringComparer.Ordinal).ToArray();
        var globalIn = new Dictionary<string, string>();
        foreach (var silo in reporting)
        {
            foreach (var type in view.ClassesOf(silo)?.Global ?? [])
            {
                globalIn.TryAdd(type, silo.Cluster);
            }
        }

        foreach (var silo in reporting)
        {
            foreach (var type in view.ClassesOf(silo)?.Cluster ?? [])
            {
                if (globalIn.Remove(type, out var other))
                {
                    yield return new(type, $"'{type}' is global in a silo of cluster '{other}', but not in a silo of '{silo.Cluster}'");
                }
            }
        }
    }

    private sealed record Disagreement(string Type, string Description);
}
