using System.Diagnostics.CodeAnalysis;
using MultiDc.Client;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>Stores the reports of one lease, one at a time, and skips those that say nothing new.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class SiloReporter(SiloLease lease, LocalSilo silo, ApplicationRecords records)
{
    private static readonly TimeSpan ViewDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CountPeriod = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim turn = new(1);
    private SiloReport? latest;
    private long storedAt;
    private ulong revision;

    /// <summary>Null while it is not known what is stored.</summary>
    public SiloReport? Stored { get; private set; }

    /// <param name="state">The state that the report describes.</param>
    /// <param name="report">Null to update only the links in the latest report.</param>
    /// <param name="ended">Cancelled at the end of the lease.</param>
    public async Task ReportAsync(SiloState state, SiloReport? report, CancellationToken ended)
    {
        await turn.WaitAsync(ended);
        try
        {
            latest = report ?? latest;
            if (latest is not null)
            {
                await StoreAsync(state, latest with { Links = silo.State.Links }, ended);
            }
        }
        finally
        {
            turn.Release();
        }
    }

    private async Task StoreAsync(SiloState state, SiloReport report, CancellationToken ended)
    {
        // A report that is still missing from the view was probably deleted.
        if (!state.View.Statuses.ContainsKey(lease.Record.Id) && silo.Time.GetElapsedTime(storedAt) > ViewDelay)
        {
            Stored = null;
        }

        // Every silo's watch receives every report.
        var countPeriod = CountPeriod * state.View.PeriodFactor;
        var isOnlyCount = Stored is not null && Stored with { Grains = report.Grains } == report;
        if (report == Stored || (isOnlyCount && !state.IsDrained && silo.Time.GetElapsedTime(storedAt) < countPeriod))
        {
            return;
        }

        // After a write with an unknown outcome, the stored report is unknown too.
        Stored = null;

        // The conditions keep a late write from undoing a newer report.
        var key = records.Keys.SiloStatus(lease.Record.Id);
        var result = await records.Keyspace.BatchAsync(
            [Conditions.Is(records.Keys.GlobalSettings, state.View.Revision), Conditions.Is(key, revision)],
            [Do.PutBytes(key, StoredValue.OfJson(report))], ended);
        if (result.Succeeded)
        {
            Stored = report;
            storedAt = silo.Time.GetTimestamp();
            revision = result.Revision.Value;
        }
        else
        {
            // With thousands of classes, a report is too large for the result of a batch.
            revision = (await records.Keyspace.GetEntryAsync(key, ended))?.ModifyRevision.Value ?? 0;
        }
    }
}
