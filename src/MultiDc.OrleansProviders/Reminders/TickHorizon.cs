using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>The horizon as it is stored. It describes its own key, so that a restored copy does not match.</summary>
/// <param name="Since">Null if a silo has run without claims since the horizon was set.</param>
/// <param name="CreateRevision">That of the key. Zero in the first write, which cannot know it.</param>
/// <param name="Version">That of the key.</param>
internal sealed record StoredHorizon(DateTime? Since, ulong CreateRevision, ulong Version);

/// <summary>
/// The time since which the application's claims are complete. An earlier tick without a claim is not caught up: it may have run after the
/// backup that was restored, or while ticks were not claimed, or an older release may have skipped it long ago.
/// </summary>
internal sealed partial class TickHorizon(ProviderConnection connection, ILogger<TickHorizon> logger)
{
    // Older releases catch up for this long, so the restart for an upgrade loses no more ticks than any of theirs.
    private static readonly TimeSpan UpgradeGrace = TimeSpan.FromMinutes(2);

    private int isSuspended;

    /// <summary>Sets the horizon first, if there is no valid one.</summary>
    public async Task<DateTime> ReadAsync(DateTime now)
    {
        var key = connection.Keys.TickHorizon;
        while (true)
        {
            var entry = await connection.Keyspace.GetEntryAsync(key, CancellationToken.None).ConfigureAwait(false);
            var next = new StoredHorizon(now - UpgradeGrace, 0, 1);
            if (entry is not null)
            {
                var stored = StoredValue.JsonOf<StoredHorizon>(entry);
                var since = ValidTimeOf(stored, entry, now);
                if (since is not null && stored.CreateRevision != 0)
                {
                    return since.Value;
                }

                next = new(since ?? now, entry.CreateRevision.Value, entry.Version + 1);
            }

            var result = await connection.Keyspace.BatchAsync(
                [Conditions.Unchanged(key, entry)], [Do.PutBytes(key, StoredValue.OfJson(next))], CancellationToken.None)
                .ConfigureAwait(false);
            if (result.Succeeded && entry is not null)
            {
                LogSet(logger, next.Since!.Value);
                return next.Since.Value;
            }
        }
    }

    /// <summary>Records once that this silo fires ticks without claims. After a failure, the next call tries again.</summary>
    public async Task SuspendAsync()
    {
        if (Interlocked.Exchange(ref isSuspended, 1) == 1)
        {
            return;
        }

        try
        {
            var put = Do.PutBytes(connection.Keys.TickHorizon, StoredValue.OfJson(new StoredHorizon(null, 0, 0)));
            await connection.Keyspace.BatchAsync([put], CancellationToken.None).ConfigureAwait(false);
        }
        catch (MultiDcException exception)
        {
            Volatile.Write(ref isSuspended, 0);
            LogNotSuspended(logger, exception.Message);
        }
    }

    private static DateTime? ValidTimeOf(StoredHorizon stored, KeyValueEntry entry, DateTime now)
    {
        var isOriginal = stored.Version == entry.Version
            && (stored.CreateRevision == 0 || stored.CreateRevision == entry.CreateRevision.Value);
        var isAhead = stored.Since - now > TickClaims.MaxClockDifference;
        return isOriginal && !isAhead ? stored.Since : null;
    }

    [LoggerMessage(6450, LogLevel.Information, "Missed reminder ticks will fire late if they are due at {Since:O} or later")]
    private static partial void LogSet(ILogger logger, DateTime since);

    [LoggerMessage(6451, LogLevel.Warning, "Could not record that this silo claims no reminder ticks. It will be retried: {Reason}")]
    private static partial void LogNotSuspended(ILogger logger, string reason);
}
