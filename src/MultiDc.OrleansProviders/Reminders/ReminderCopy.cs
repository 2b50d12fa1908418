using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.Hosting;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using Orleans.Reminders;

namespace MultiDc.OrleansProviders;

/// <summary>Copies reminders from another provider.</summary>
public static class ReminderCopy
{
    private const int RemindersAtOnce = 16;

    /// <summary>
    /// Copies all reminders of the former reminder service into MultiDc. It never overwrites a reminder, and never copies one twice. So it
    /// is safe to repeat. Silos fire the reminders after their next refresh.
    /// </summary>
    /// <param name="services">The services of a running silo that adds the former service before <c>UseMultiDcReminderService</c>.</param>
    /// <param name="cancellationToken">Stops the copy.</param>
    /// <returns>How many reminders were copied now.</returns>
    /// <exception cref="InvalidOperationException">The silo does not have both services in this order.</exception>
    public static async Task<long> CopyRemindersToMultiDcAsync(
        this IServiceProvider services, CancellationToken cancellationToken = default)
    {
        if (services.GetServices<IReminderTable>().Distinct().ToArray() is not [.., var former, MultiDcReminderTable])
        {
            throw new InvalidOperationException("Add the former reminder service to the silo, and UseMultiDcReminderService after it.");
        }

        // Orleans starts only the last table. A range that ends where it begins has all reminders.
        await former.StartAsync(cancellationToken).ConfigureAwait(false);
        var rows = await former.ReadRows(0, 0, cancellationToken).ConfigureAwait(false);
        var connection = new ProviderConnection(services, services.OptionsOf<MultiDcReminderTableOptions>(Options.DefaultName));
        var time = services.GetKeyedService<TimeProvider>(ReminderTimeProviderNames.Reminders) ?? TimeProvider.System;
        var copied = 0L;
        await Parallel.ForEachAsync(
            rows.Reminders,
            new ParallelOptions { MaxDegreeOfParallelism = RemindersAtOnce, CancellationToken = cancellationToken },
            async (row, stop) =>
            {
                var key = connection.Keys.Reminder(row.GrainId, row.ReminderName);
                var mark = connection.Keys.ReminderCopyMark(row.GrainId, row.ReminderName);
                var putMark = Do.PutBytes(mark, StoredValue.Of([]));
                var unclaimed = new LastTick(null, null) { Since = time.GetUtcNow().UtcDateTime };
                var putTick = Do.PutBytes(connection.Keys.LastTick(row.GrainId, row.ReminderName), StoredValue.OfJson(unclaimed));
                var result = await connection.Keyspace.BatchAsync(
                    [Conditions.Unchanged(key, null), Conditions.Unchanged(mark, null)],
                    [Do.PutBytes(key, StoredValue.OfJson(StoredReminder.Of(row))), putTick, putMark], [putMark], stop)
                    .ConfigureAwait(false);
                Interlocked.Add(ref copied, result.Succeeded ? 1 : 0);
            }).ConfigureAwait(false);
        return copied;
    }
}
