namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>A type that is global in some silos, but not in others.</summary>
internal sealed record Disagreement(string Type, string Description);

/// <summary>Compares the grain classes that the silos of an application report. Pure.</summary>
internal static class DeployedClasses
{
    private const int MaxNamesShown = 20;

    /// <summary>Why global grains cannot be turned on. Null if all silos agree on the types that do not stay off.</summary>
    public static string? FindObjection(ApplicationView view, string[] stayingOff) => view.Disagreements
        .Where(one => !stayingOff.Contains(one.Type)).Select(static one => $"{one.Description}. Finish the rollout first").FirstOrDefault();

    /// <summary>Why types have an activation in each cluster, although no operator has turned them off.</summary>
    public static IEnumerable<string> FindWarnings(ApplicationView view)
    {
        var settings = view.Settings;
        foreach (var one in view.Disagreements.Where(one => !settings.IsOffByOperator(one.Type)))
        {
            yield return $"{one.Description}. Each cluster has its own activations of it until all silos agree.";
        }

        if (settings is { OffUntilAgreed: [_, ..], Objection: { } objection })
        {
            yield return $"The last switch of global grains was refused: {objection}.";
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
        var settings = view.Settings;
        var unknown = names.Except([.. known, .. settings.OffUntilAgreed, .. settings.OffByOperator, GlobalSettings.AllTypes])
            .FirstOrDefault();
        return unknown is not null
            ? $"no silo has the grain type '{unknown}'. Orleans calls a class CartGrain 'cart'. Known types: {List(known)}"
            : null;
    }

    public static IEnumerable<SiloClasses> AllOf(ApplicationView view) => view.Silos.Values.Select(view.ClassesOf).OfType<SiloClasses>();

    public static string List(string[] names)
    {
        var shown = string.Join(", ", names.Order(StringComparer.Ordinal).Take(MaxNamesShown).DefaultIfEmpty("none"));
        return names.Length > MaxNamesShown ? $"{shown} and {names.Length - MaxNamesShown} more" : shown;
    }

    public static IEnumerable<Disagreement> FindDisagreements(ApplicationView view)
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
}
