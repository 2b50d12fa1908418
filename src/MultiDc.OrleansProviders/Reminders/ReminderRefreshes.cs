using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Following;
using MultiDc.OrleansProviders.Shared;
using Answers = System.Collections.Generic.Dictionary<
    MultiDc.OrleansProviders.Reminders.ReminderRange, System.Threading.Tasks.Task<Orleans.ReminderTableData>>;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>
/// Answers the periodic reads of Orleans' reminder service from a copy of the silo's ranges. Orleans lets a read override the registrations
/// and removals that ended before it began. So each read first fetches all changes up to its own start, and fails if it cannot.
/// </summary>
/// <param name="connection">The reminder table's.</param>
/// <param name="keyspace">The name of its keyspace.</param>
/// <param name="ready">Nothing is read before this task has completed.</param>
/// <param name="logger">Is told why rows are read again.</param>
internal sealed partial class ReminderRefreshes(ProviderConnection connection, string keyspace, Task ready, ILogger logger)
{
    // The changes are those of all silos' ranges. If there are many more than this silo has rows, a scan is cheaper.
    private const int SurplusChanges = 10_000;

    private readonly Lock gate = new();
    private HashSet<ReminderRange>? waiting;
    private Task<Answers> lastRound = Task.FromResult(new Answers());

    // Only one round runs at a time, and only rounds use these.
    private Dictionary<ReminderRange, Task<LoadedRange>> loads = [];
    private WatchToken? position;

    /// <summary>Calls share a round if they arrive before it begins. The round forgets the ranges that none of them asks for.</summary>
    public async Task<ReminderTableData> ReadAsync(ReminderRange range, CancellationToken stopping)
    {
        Task<Answers> round;
        lock (gate)
        {
            if (waiting is null)
            {
                waiting = [];
                lastRound = RunRoundAfterAsync(lastRound, waiting, stopping);
            }

            waiting.Add(range);
            round = lastRound;
        }

        var answers = await round.ConfigureAwait(false);
        return await answers[range].ConfigureAwait(false);
    }

    [LoggerMessage(6452, LogLevel.Debug, "This silo reads all its reminders, because their changes are not known: {Reason}")]
    private static partial void LogGap(ILogger logger, string reason);

    [LoggerMessage(6453, LogLevel.Debug, "This silo reads a range of its reminders again, because a change cannot be read: {Reason}")]
    private static partial void LogUnreadable(ILogger logger, string reason);

    private static async Task<ReminderTableData> TableOfAsync(Task<LoadedRange> load) => (await load.ConfigureAwait(false)).ToTable();

    private async Task<Answers> RunRoundAfterAsync(Task previous, HashSet<ReminderRange> ranges, CancellationToken stopping)
    {
        // Orleans asks for all its ranges in one turn. The round then leaves the service's scheduler, which the ticks need.
        await Task.Yield();
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (gate)
        {
            waiting = null;
        }

        await ready.WaitAsync(stopping).ConfigureAwait(false);
        loads = loads.Where(pair => ranges.Contains(pair.Key) && pair.Value.IsCompletedSuccessfully).ToDictionary();
        await CatchUpAsync(stopping).ConfigureAwait(false);

        // The scans begin after the new position was read, so the next round's changes cover whatever they miss.
        foreach (var range in ranges.Where(range => !loads.ContainsKey(range)))
        {
            loads[range] = LoadAsync(range, stopping);
        }

        // A range that cannot be read fails only its own callers.
        var answers = loads.ToDictionary(static pair => pair.Key, static pair => TableOfAsync(pair.Value));
        await ((Task)Task.WhenAll(answers.Values)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return answers;
    }

    private async Task CatchUpAsync(CancellationToken stopping)
    {
        var loaded = await Task.WhenAll(loads.Values).ConfigureAwait(false);
        var changes = PrefixChanges.OfGap("the application wraps its client");
        if (connection.Client is IChangeSource source)
        {
            var prefix = KeyInterval.OfPrefix(connection.Keys.AllReminders).From;
            var most = SurplusChanges + loaded.Sum(static rows => rows.Count);
            changes = await source.ReadChangesAsync(keyspace, prefix, position, most, stopping).ConfigureAwait(false);
        }

        if (changes.Gap is { } reason)
        {
            LogGap(logger, reason);
            loads.Clear();
        }

        foreach (var rows in loaded)
        {
            try
            {
                rows.Apply(changes.Events);
            }
            catch (OrleansException unreadable)
            {
                // If the value is still there, the scan reports it.
                LogUnreadable(logger, unreadable.Message);
                loads.Remove(rows.Range);
            }
        }

        // An earlier position also covers the scans that follow.
        position = changes.Token ?? position;
    }

    private async Task<LoadedRange> LoadAsync(ReminderRange range, CancellationToken stopping)
    {
        var rows = new LoadedRange(range, connection.Keys);
        foreach (var keys in rows.Intervals)
        {
            await foreach (var entry in connection.Keyspace.ScanPagedAsync(keys, stopping).ConfigureAwait(false))
            {
                rows.Put(entry);
            }
        }

        return rows;
    }
}
