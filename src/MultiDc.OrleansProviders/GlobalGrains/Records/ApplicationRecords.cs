using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains.Records;

/// <summary>Reads and writes an application's settings and the records of its silos. The keyspace's reads must be linearizable.</summary>
internal sealed class ApplicationRecords(MultiDcKeyspace keyspace, ApplicationKeys keys)
{
    public MultiDcKeyspace Keyspace => keyspace;

    public ApplicationKeys Keys => keys;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The datacenter that this silo reports as its own.</summary>
    public string? Datacenter { get; init; }

    public static string AllSilos(ApplicationKeys keys) => MultiDcLocks.KeyOf(keys.SiloLock(""));

    /// <summary>The settings come first. So a silo that this view lacks has lost its lease, or will see these settings.</summary>
    public async Task<ApplicationView> ReadAsync(CancellationToken cancellationToken)
    {
        var records = await keyspace.ScanAsync(keys.AllGlobal, cancellationToken).ToListAsync(cancellationToken).ConfigureAwait(false);
        var locks = await keyspace.ScanAsync(AllSilos(keys), cancellationToken).ToListAsync(cancellationToken).ConfigureAwait(false);
        return ApplicationView.Of(keys, records, locks);
    }

    /// <summary>False if the settings have changed since the view.</summary>
    public async Task<bool> TryWriteAsync(ApplicationView view, GlobalSettings next, CancellationToken cancellationToken) =>
        (await keyspace.BatchAsync(
            [Conditions.Is(keys.GlobalSettings, view.Revision)], [Do.PutBytes(keys.GlobalSettings, StoredValue.OfJson(next))],
            cancellationToken).ConfigureAwait(false)).Succeeded;

    /// <summary>Ends a switch if all silos have answered. Silos do it too, so a switch does not depend on its operator.</summary>
    public Task ConcludeSwitchAsync(ApplicationView view, CancellationToken cancellationToken) =>
        view.ConcludeSwitch() is { } next ? TryWriteAsync(view, next, cancellationToken) : Task.CompletedTask;
}
