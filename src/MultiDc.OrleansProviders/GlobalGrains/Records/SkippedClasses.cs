using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>
/// In release 0.4.0, <c>AllApplicationGrains</c> skipped the classes of projects whose names begin with "Orleans.". An upgrade must not
/// make them global one silo at a time, so the first upgraded silo turns them off. In a new application, they are on from the start.
/// </summary>
internal static class SkippedClasses
{
    /// <summary>Decides once for each type. A silo calls this before it takes a lease.</summary>
    /// <param name="records">The application's records.</param>
    /// <param name="connection">Finds claims.</param>
    /// <param name="types">The skipped types of this silo.</param>
    /// <param name="canBeGlobal">False if one of them uses something that global grains do not support.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <returns>False if the settings are changing or a report is missing, so that the silo must try again.</returns>
    public static async Task<bool> TryAdoptAsync(
        ApplicationRecords records, ProviderConnection connection, string[] types, bool canBeGlobal, CancellationToken cancellationToken)
    {
        if (types is [])
        {
            return true;
        }

        var key = records.Keys.AdoptedTypes;
        var entry = await records.Keyspace.GetEntryAsync(key, cancellationToken);
        var adopted = entry is null ? [] : StoredValue.JsonOf<string[]>(entry);
        var view = await records.ReadAsync(cancellationToken);
        if (types.All(adopted.Contains))
        {
            if (!canBeGlobal && !types.Any(type => view.Settings.IsOff(GrainType.Create(type))))
            {
                throw new OrleansConfigurationException("a global grain class uses something unsupported, which warning 6360 names");
            }

            return true;
        }

        if (view.Settings.Next is not null || !view.HasAllReports)
        {
            await records.ConcludeSwitchAsync(view, cancellationToken);
            return false;
        }

        var writes = new[] { Do.PutBytes(key, StoredValue.OfJson(adopted.Union(types))) };
        var unclaimed = await FindUnclaimedAsync(connection, types.Except(adopted), cancellationToken);

        // A new class may share transactions with those that are still off.
        if (Decide(view, unclaimed, canBeGlobal && !adopted.Any(view.Settings.Off.Contains)) is { } settings)
        {
            writes = [.. writes, Do.PutBytes(records.Keys.GlobalSettings, StoredValue.OfJson(settings))];
        }

        var result = await records.Keyspace.BatchAsync(
            [Conditions.Unchanged(key, entry), Conditions.Is(records.Keys.GlobalSettings, view.Revision)], [.. writes], cancellationToken);
        return result.Succeeded;
    }

    // A class with claims is global already, because it had [GlobalGrain] before the upgrade.
    private static async Task<List<string>> FindUnclaimedAsync(
        ProviderConnection connection, IEnumerable<string> types, CancellationToken cancellationToken)
    {
        var unclaimed = new List<string>();
        foreach (var type in types)
        {
            if (!await connection.ScanWithoutValuesAsync(connection.Keys.OwnersOf(type), cancellationToken).AnyAsync(cancellationToken))
            {
                unclaimed.Add(type);
            }
        }

        return unclaimed;
    }

    /// <summary>The settings that turn the types off. Null if the present ones stay.</summary>
    private static GlobalSettings? Decide(ApplicationView view, IEnumerable<string> types, bool canBeGlobal)
    {
        // A report outlives its silo, so this also recognizes an application that was stopped for the upgrade.
        var isUpgrade = view.Statuses.Values.Any(static report => report.Classes is null);
        if ((canBeGlobal && !isUpgrade) || view.Settings.Off is [GlobalSettings.AllTypes])
        {
            return null;
        }

        // A class that has moved to another project stays global.
        var global = view.Statuses.Values.SelectMany(static report => report.Classes?.Global ?? []);
        return view.Settings with { Off = [.. view.Settings.Off.Union(types.Except(global))] };
    }
}
