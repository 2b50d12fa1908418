using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;
using Orleans.Reminders;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>Keeps each reminder under one key. A scan that fails throws: Orleans stops the reminders that a read leaves out.</summary>
internal sealed class MultiDcReminderTable(IServiceProvider services, IOptions<MultiDcReminderTableOptions> options)
    : IReminderTable, ILifecycleParticipant<ISiloLifecycle>
{
    private readonly ProviderConnection connection = new(services, options.Value);
    private readonly ProviderConnection background = new(services, options.Value) { Queue = QueueKind.Background };

    // Null in a host that was not started, such as a tool, and in a silo whose ticks would seem missed because it claims none.
    private ILocalSiloDetails? silo;
    private MissedTicks? missedTicks;

    // Null unless the host was started, and claims no ticks.
    private TickHorizon? horizonToSuspend;

    private TimerRestart? timerRestart;

    // After a first read that has failed, Orleans refuses new reminders for up to 30 s, also those of a startup task.
    private Task Ready => services.GetService<DeferringLifecycle>()?.Waited ?? Task.CompletedTask;

    // Only the reminder service's scheduler uses it.
    private ReminderRefreshes Refreshes =>
        field ??= new(background, options.Value.Keyspace, Ready, services.GetRequiredService<ILogger<ReminderRefreshes>>());

    // Other callers read once, and may modify the rows.
    private bool IsInReminderService => services.GetService<IGrainContextAccessor>()?.GrainContext is IReminderService
        && services.GetRequiredService<IReminderTable>() == this;

    public void Participate(ISiloLifecycle lifecycle)
    {
        timerRestart = new(services, services.GetKeyedService<TimeProvider>(ReminderTimeProviderNames.Reminders) ?? TimeProvider.System);
        if (options.Value.ClaimTicks)
        {
            silo = services.GetRequiredService<ILocalSiloDetails>();
            missedTicks = services.GetRequiredService<MissedTicks>();
        }
        else
        {
            horizonToSuspend = services.GetRequiredService<TickHorizon>();
        }
    }

    // It must not wait for MultiDc, whose replicas may need this very silo. Orleans repeats a first read that fails.
    public Task StartAsync(CancellationToken cancellationToken) =>
        cancellationToken.IsCancellationRequested ? Task.FromCanceled(cancellationToken) : Task.CompletedTask;

    public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadRows(grainId, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(uint begin, uint end) => ReadRows(begin, end, CancellationToken.None);

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) => ReadRow(grainId, reminderName, CancellationToken.None);

    public Task<string?> UpsertRow(ReminderEntry entry) => UpsertRow(entry, CancellationToken.None);

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
        RemoveRow(grainId, reminderName, eTag, CancellationToken.None);

    public Task TestOnlyClearTable() => TestOnlyClearTable(CancellationToken.None);

    public Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken) =>
        ReadAsync(connection, [KeyInterval.OfPrefix(connection.Keys.RemindersOf(grainId))], cancellationToken);

    public Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken)
    {
        var range = new ReminderRange(begin, end);
        var reading = IsInReminderService
            ? Refreshes.ReadAsync(range, cancellationToken)
            : ReadAsync(background, range.IntervalsIn(connection.Keys), cancellationToken);
        reading = timerRestart?.MarkAsync(reading) ?? reading;
        horizonToSuspend?.SuspendAsync().Ignore();
        return missedTicks?.ObserveRefreshAsync(reading) ?? reading;
    }

    public async Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName, CancellationToken cancellationToken)
    {
        var key = connection.Keys.Reminder(grainId, reminderName);
        var entry = await connection.Keyspace.GetEntryAsync(key, cancellationToken).ConfigureAwait(false);
        return entry is null ? null : StoredReminder.Read(entry);
    }

    public Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken)
    {
        var writing = WriteAsync(entry, cancellationToken);
        return missedTicks?.ObserveRegistrationAsync(entry, writing) ?? writing;
    }

    public async Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag, CancellationToken cancellationToken)
    {
        if (string.IsNullOrEmpty(eTag))
        {
            return false;
        }

        var key = connection.Keys.Reminder(grainId, reminderName);
        var result = await connection.Keyspace.BatchAsync(
            [Conditions.HasETag(key, eTag)], [Do.Delete(key), Do.Delete(connection.Keys.LastTick(grainId, reminderName))],
            cancellationToken).ConfigureAwait(false);
        return result.Succeeded;
    }

    public async Task TestOnlyClearTable(CancellationToken cancellationToken)
    {
        foreach (var prefix in new[] { connection.Keys.AllReminders, connection.Keys.AllTicks })
        {
            await connection.Keyspace.DeleteRangeAsync(KeyInterval.OfPrefix(prefix), cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<string?> WriteAsync(ReminderEntry entry, CancellationToken cancellationToken)
    {
        // The cluster that registers a reminder has its grain, so it should fire it.
        var first = new LastTick(null, silo?.SiloAddress, silo?.ClusterId);
        var result = await connection.Keyspace.BatchAsync(
            [
                Do.PutBytes(connection.Keys.Reminder(entry.GrainId, entry.ReminderName), StoredValue.OfJson(StoredReminder.Of(entry))),
                Do.PutBytes(connection.Keys.LastTick(entry.GrainId, entry.ReminderName), StoredValue.OfJson(first)),
            ],
            cancellationToken).ConfigureAwait(false);

        // If ranges part the two keys, this is the revision of the lower shard, which has the reminder.
        return result.Revision.ToString();
    }

    private async Task<ReminderTableData> ReadAsync(ProviderConnection source, KeyInterval[] intervals, CancellationToken cancellationToken)
    {
        await Ready.WaitAsync(cancellationToken).ConfigureAwait(false);
        List<ReminderEntry> rows = [];
        foreach (var keys in intervals)
        {
            await foreach (var entry in source.Keyspace.ScanPagedAsync(keys, cancellationToken).ConfigureAwait(false))
            {
                rows.Add(StoredReminder.Read(entry));
            }
        }

        return new(rows);
    }
}
