using System.Text;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Writes the parts of large states, and deletes those that never became a state.</summary>
/// <remarks>
/// An upload has a key "open" beside its parts. Each part and the commit need that key. The commit deletes it, and so does whoever discards
/// the upload. So only one of the two happens, and no late part arrives afterwards. A second key lists the upload for the sweep. It is in
/// no batch, because a keyspace of ranges may have it in another shard.
/// </remarks>
internal sealed partial class StateUploads(ProviderConnection connection, ILogger logger)
{
    // No sweep finds an upload that is not listed yet. So its key ends by itself, until the first part makes it permanent.
    private static readonly TimeSpan UnlistedLife = TimeSpan.FromMinutes(2);
    private static readonly byte[] Empty = StoredValue.Of([]);

    private Dictionary<string, Revision> lastSweep = [];

    private MultiDcKeyspace Keyspace => connection.Keyspace;

    /// <summary>Writes the parts, and then runs the steps, as one batch with these conditions would.</summary>
    public async Task<AppliedBatch> WriteAsync(
        StateChange change, LargeState large, Compare[] conditions, WriteOperation[] steps, CancellationToken cancellationToken)
    {
        var prefix = ApplicationKeys.PartsOf(change.Key, large.Id);
        var open = ApplicationKeys.OpenUpload(prefix);
        AppliedBatch? commit = null;
        try
        {
            if (await SendPartsAsync(change, large, conditions, cancellationToken).ConfigureAwait(false))
            {
                commit = await change
                    .CommitAsync(Keyspace, [.. conditions, When.Exists(open)], [.. steps, Do.Delete(open)], cancellationToken)
                    .ConfigureAwait(false);
            }
        }
        finally
        {
            if (commit is not { Succeeded: true })
            {
                await OrLeaveToSweepAsync(change.Key, DiscardAsync(prefix, ulong.MaxValue, CancellationToken.None)).ConfigureAwait(false);
            }
        }

        if (commit is { Succeeded: true })
        {
            return commit;
        }

        // A discarded upload is no conflict.
        var check = await Keyspace.BatchAsync(conditions, [], [], cancellationToken).ConfigureAwait(false);
        return check.Succeeded ? throw NotWritten(change.Key, "its parts took so long that they were discarded") : check;
    }

    /// <summary>Discards the uploads of a state that began before it was changed. They can no longer commit.</summary>
    public Task DiscardOlderAsync(string key, Revision change)
    {
        return OrLeaveToSweepAsync(key, DiscardAllAsync());

        async Task DiscardAllAsync()
        {
            await foreach (var prefix in ListAsync(connection.Keys.UploadOf($"{key}/"), CancellationToken.None).ConfigureAwait(false))
            {
                await DiscardAsync(prefix, change.Value, CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Discards the uploads that have got no part since the last sweep.</summary>
    public async Task SweepAsync(CancellationToken cancellationToken)
    {
        Dictionary<string, Revision> running = [];
        await foreach (var prefix in ListAsync(connection.Keys.AllUploads, cancellationToken).ConfigureAwait(false))
        {
            var before = lastSweep.GetValueOrDefault(prefix).Value + 1;
            if (await DiscardAsync(prefix, before, cancellationToken).ConfigureAwait(false) is { } progress)
            {
                running[prefix] = progress;
            }
        }

        lastSweep = running;
    }

    private async Task<bool> SendPartsAsync(StateChange change, LargeState large, Compare[] conditions, CancellationToken cancellationToken)
    {
        var prefix = ApplicationKeys.PartsOf(change.Key, large.Id);
        var open = ApplicationKeys.OpenUpload(prefix);
        try
        {
            if (!await TryAsync(conditions, [Do.PutBytes(open, Empty, UnlistedLife)]).ConfigureAwait(false))
            {
                return false;
            }

            await Keyspace.PutAsync(connection.Keys.UploadOf(prefix), Empty, cancellationToken).ConfigureAwait(false);
            foreach (var (key, range) in large.Parts(change.Key))
            {
                // A replica in this process would keep the whole state in memory for a slice of it.
                WriteOperation[] steps = [Do.PutBytes(key, change.Content[range].ToArray()), Do.PutBytes(open, Empty)];
                if (!await TryAsync([.. conditions, When.Exists(open)], steps).ConfigureAwait(false))
                {
                    return false;
                }
            }

            return true;
        }
        catch (MultiDcOutcomeUnknownException)
        {
            // The commit was not sent, so the outcome for the state is known.
            throw NotWritten(change.Key, "one of its parts got no answer");
        }

        async Task<bool> TryAsync(Compare[] all, WriteOperation[] steps) =>
            (await Keyspace.BatchAsync(all, steps, cancellationToken).ConfigureAwait(false)).Succeeded;
    }

    /// <summary>Discards an upload whose last part is older than a revision. Returns the revision of that part if it goes on.</summary>
    private async Task<Revision?> DiscardAsync(string prefix, ulong before, CancellationToken cancellationToken)
    {
        var open = ApplicationKeys.OpenUpload(prefix);
        var result = await Keyspace.BatchAsync(
            [When.Exists(open), Compare.ModifyRevision(Encoding.UTF8.GetBytes(open), CompareRelation.Less, new(before))],
            [Do.Delete(open), .. LargeState.DeleteParts(prefix)], [Do.Get(open)], cancellationToken).ConfigureAwait(false);
        if (result is { Succeeded: false, Results: [{ Entry: { } running }] })
        {
            return running.ModifyRevision;
        }

        await Keyspace.DeleteAsync(connection.Keys.UploadOf(prefix), cancellationToken).ConfigureAwait(false);
        return null;
    }

    private IAsyncEnumerable<string> ListAsync(string uploads, CancellationToken cancellationToken) =>
        Keyspace.ScanPagedAsync(uploads, cancellationToken).Select(entry => connection.Keys.PartsOfUpload(StoredValue.KeyOf(entry)));

    private async Task OrLeaveToSweepAsync(string key, Task discarding)
    {
        try
        {
            await discarding.ConfigureAwait(false);
        }
        catch (MultiDcException exception)
        {
            LogLeft(logger, key, exception.Message);
        }
    }

    private MultiDcRejectedException NotWritten(string key, string why) =>
        new Rejected(RejectionReason.Unavailable, why).ToException(Keyspace.Name, key);

    [LoggerMessage(6331, LogLevel.Information, "Unused parts of the state {Key} may stay until a sweep deletes them: {Reason}")]
    private static partial void LogLeft(ILogger logger, string key, string reason);
}
