using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>
/// Decides which switch the silos order during a deployment. A type is off while it is global in only some silos, because the others run
/// it without a claim. Pure.
/// </summary>
internal static class AutomaticSwitch
{
    /// <summary>What <see cref="GlobalSettings.Off"/> must become. Null if it is right.</summary>
    /// <param name="view">The application.</param>
    /// <param name="transactional">This silo's types with transactional state.</param>
    public static string[]? Plan(ApplicationView view, IEnumerable<string> transactional)
    {
        var settings = view.Settings;
        if (settings.Next is not null)
        {
            return null;
        }

        string[] disputed = [.. view.Disagreements.Select(static one => one.Type).Where(type => !settings.IsOffByOperator(type))];
        if (disputed is [])
        {
            return settings.OffUntilAgreed is not [] && view.HasAllReports ? settings.OffByOperator : null;
        }

        // Types that may share transactions must be switched together, and only the silos that have a type know whether it has any.
        var needed = transactional.Intersect(disputed).Any()
            ? DeployedClasses.AllOf(view).SelectMany(static classes => classes.Global.Concat(classes.Cluster))
            : disputed;
        string[] missing = [.. needed.Except(settings.Off).Order(StringComparer.Ordinal)];
        return missing is [] ? null : GlobalSettings.ListOff([.. settings.OffUntilAgreed, .. missing], settings.OffByOperator);
    }
}
