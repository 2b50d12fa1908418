using System.Text;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>
/// Deletes the parts that no state names, also if no upload lists them. A restore leaves such parts, and so does an operator who deletes a
/// state's key. The search scans all states, so only one silo of the application makes it, once a day.
/// </summary>
internal sealed partial class OrphanedParts(ProviderConnection connection, ILogger logger)
{
    private static readonly TimeSpan SearchPeriod = TimeSpan.FromDays(1);

    private readonly Queue<Orphan> found = [];

    private MultiDcKeyspace Keyspace => connection.Keyspace;

    /// <summary>Deletes what the former call has found, unless an upload or a restore has gone on since. Then searches, if due.</summary>
    public async Task SweepAsync(CancellationToken cancellationToken)
    {
        for (; found.TryPeek(out var orphan); found.Dequeue())
        {
            string[] keys = [ApplicationKeys.OpenUpload(orphan.Prefix), .. LargeState.PartKeys(orphan.Prefix)];
            var areUnchanged = keys.Select(key =>
                Compare.ModifyRevision(Encoding.UTF8.GetBytes(key), CompareRelation.Less, new(orphan.LastChange + 1)));
            await Keyspace.BatchAsync(
                [orphan.StateIsUnchanged, .. areUnchanged], [.. keys.Select(static key => Do.Delete(key))], cancellationToken)
                .ConfigureAwait(false);
        }

        var last = connection.Keys.LastSearch;
        var claim = await Keyspace.BatchAsync([When.Absent(last)], [Do.PutBytes(last, StoredValue.Of([]), SearchPeriod)], cancellationToken)
            .ConfigureAwait(false);
        if (claim.Succeeded)
        {
            await SearchAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task SearchAsync(CancellationToken cancellationToken)
    {
        Dictionary<(string State, Guid Id), ulong> lastChanges = [];
        await foreach (var entry in connection.ScanWithoutValuesAsync(connection.Keys.AllStates, cancellationToken).ConfigureAwait(false))
        {
            if (ApplicationKeys.OwnerOfPart(StoredValue.KeyOf(entry)) is { } owner)
            {
                lastChanges[owner] = Math.Max(lastChanges.GetValueOrDefault(owner), entry.ModifyRevision.Value);
            }
        }

        foreach (var ((key, id), lastChange) in lastChanges)
        {
            var state = await Keyspace.GetEntryAsync(key, cancellationToken).ConfigureAwait(false);
            if (state is null || !MayUse(state, id))
            {
                found.Enqueue(new(ApplicationKeys.PartsOf(key, id), lastChange, When.ModifiedAt(key, state?.ModifyRevision ?? default)));
            }
        }
    }

    private bool MayUse(KeyValueEntry state, Guid id)
    {
        try
        {
            if (LargeState.In(state) is { } large)
            {
                return large.Id == id;
            }

            _ = StoredValue.ContentOf(state);
            return false;
        }
        catch (OrleansException unreadable)
        {
            LogKept(logger, unreadable.Message);
            return true;
        }
    }

    [LoggerMessage(6334, LogLevel.Information, "The parts of a grain state are kept, because it may use them: {Reason}")]
    private static partial void LogKept(ILogger logger, string reason);

    private sealed record Orphan(string Prefix, ulong LastChange, Compare StateIsUnchanged);
}
