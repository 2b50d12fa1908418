using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>Reads and writes an application's settings and the records of its silos. The keyspace's reads must be linearizable.</summary>
internal sealed class ApplicationRecords(MultiDcKeyspace keyspace, ApplicationKeys keys)
{
    public MultiDcKeyspace Keyspace => keyspace;

    public ApplicationKeys Keys => keys;

    /// <summary>Lists and counts keys. It should bypass the keyspace's queue, which would transfer the values.</summary>
    public IMultiDcClient Lister { get; init; } = keyspace.Client;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The datacenter that this silo reports as its own.</summary>
    public string? Datacenter { get; init; }

    public static string AllSilos(ApplicationKeys keys) => MultiDcLocks.KeyOf(keys.SiloLock(""));

    /// <summary>The settings come first. So a silo that this view lacks has lost its lease, or will see these settings.</summary>
    public Task<ApplicationView> ReadAsync(CancellationToken cancellationToken) => ReadAsync(ApplicationView.Empty, cancellationToken);

    /// <summary>The same, but with many silos it transfers only the values that have changed since an earlier view.</summary>
    public Task<ApplicationView> ReadAsync(ApplicationView earlier, CancellationToken cancellationToken) =>
        earlier.HasManySilos ? ReadChangesAsync(earlier, cancellationToken) : ReadAllAsync(cancellationToken);

    /// <summary>
    /// True if the settings or the number of silos or records have changed. A silo that replaces another one adds a report, so that is
    /// found too. The replies do not grow with the number of silos.
    /// </summary>
    public async Task<bool> IsOutdatedAsync(ApplicationView view, CancellationToken cancellationToken)
    {
        var settings = keyspace.GetEntryAsync(keys.GlobalSettings, cancellationToken);
        var records = Lister.CountAsync(keyspace.Name, KeyInterval.OfPrefix(keys.AllGlobal), null, cancellationToken);
        var locks = Lister.CountAsync(keyspace.Name, KeyInterval.OfPrefix(AllSilos(keys)), null, cancellationToken);
        await Task.WhenAll(settings, records, locks).ConfigureAwait(false);
        return ((await settings.ConfigureAwait(false))?.ModifyRevision.Value ?? 0) != view.Revision
            || await records.ConfigureAwait(false) != view.StoredRecords.Count
            || await locks.ConfigureAwait(false) != view.StoredLocks.Count;
    }

    /// <summary>The tags of the grains whose memory a hold discards.</summary>
    public IAsyncEnumerable<string> ReadDiscardedAsync(string hold, CancellationToken cancellationToken) =>
        keyspace.ScanPagedAsync(keys.DiscardedBy(hold), cancellationToken).SelectMany(static page => StoredValue.JsonOf<string[]>(page));

    /// <summary>False if the settings have changed since the view.</summary>
    public async Task<bool> TryWriteAsync(ApplicationView view, GlobalSettings next, CancellationToken cancellationToken) =>
        (await keyspace.BatchAsync(
            [Conditions.Is(keys.GlobalSettings, view.Revision)], [Do.PutBytes(keys.GlobalSettings, StoredValue.OfJson(next))],
            cancellationToken).ConfigureAwait(false)).Succeeded;

    /// <summary>Ends a switch if all silos have answered. Silos do it too, so a switch does not depend on its operator.</summary>
    public Task ConcludeSwitchAsync(ApplicationView view, CancellationToken cancellationToken) =>
        view.ConcludeSwitch() is { } next ? TryWriteAsync(view, next, cancellationToken) : Task.CompletedTask;

    private async Task<ApplicationView> ReadAllAsync(CancellationToken cancellationToken)
    {
        var records = await keyspace.ScanPagedAsync(keys.AllGlobal, cancellationToken).ToListAsync(cancellationToken).ConfigureAwait(false);
        var locks = await keyspace.ScanPagedAsync(AllSilos(keys), cancellationToken).ToListAsync(cancellationToken).ConfigureAwait(false);
        return ApplicationView.Of(keys, records, locks);
    }

    // The locks are listed only after all values have arrived, because the settings may be among them.
    private async Task<ApplicationView> ReadChangesAsync(ApplicationView earlier, CancellationToken cancellationToken)
    {
        var records = await UpdateAsync(keys.AllGlobal, earlier.StoredRecords, cancellationToken).ConfigureAwait(false);
        var locks = await UpdateAsync(AllSilos(keys), earlier.StoredLocks, cancellationToken).ConfigureAwait(false);
        return ApplicationView.Of(keys, records, locks);
    }

    private async Task<KeyValueEntry[]> UpdateAsync(string prefix, IEnumerable<KeyValueEntry> earlier, CancellationToken cancellationToken)
    {
        var known = earlier.ToDictionary(StoredValue.KeyOf);
        var listed = await Lister.ScanWithoutValuesAsync(keyspace.Name, KeyInterval.OfPrefix(prefix), cancellationToken)
            .ToListAsync(cancellationToken).ConfigureAwait(false);
        var entries = await Task.WhenAll(listed.Select(CompleteAsync)).ConfigureAwait(false);

        // A key may have been deleted since the listing.
        return [.. entries.OfType<KeyValueEntry>()];

        Task<KeyValueEntry?> CompleteAsync(KeyValueEntry entry)
        {
            var key = StoredValue.KeyOf(entry);
            return known.TryGetValue(key, out var same) && same.ModifyRevision == entry.ModifyRevision && same.Version == entry.Version
                ? Task.FromResult<KeyValueEntry?>(same)
                : keyspace.GetEntryAsync(key, cancellationToken);
        }
    }
}
