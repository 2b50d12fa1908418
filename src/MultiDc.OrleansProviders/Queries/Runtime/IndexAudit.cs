using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>Compares a whole index with its states. It deletes obsolete entries, and adds and counts the missing ones.</summary>
internal sealed class IndexAudit(IndexDefinition index, KeyspaceShards shards)
{
    private const int KeysOfPage = 64;

    private readonly StateReader states = new(shards.Keyspace, index.States, index.Select);

    /// <summary>Null if the index is not complete.</summary>
    /// <exception cref="MultiDcException">A request has failed.</exception>
    public async Task<AuditRecord?> RunAsync(CancellationToken cancellationToken)
    {
        var keyspace = await shards.DescribeAsync(cancellationToken).ConfigureAwait(false);
        var total = new AuditRecord(0, 0);
        for (var shard = 0; shard < keyspace.ShardCount; shard++)
        {
            if (await RunAsync(keyspace, shard, cancellationToken).ConfigureAwait(false) is not { } found)
            {
                return null;
            }

            total = new(total.Missing + found.Missing, total.Obsolete + found.Obsolete);
        }

        return total;
    }

    private async Task<AuditRecord?> RunAsync(KeyspaceDescriptor keyspace, int shard, CancellationToken cancellationToken)
    {
        var entries = new ShardPageRequest(keyspace, shard, KeyInterval.OfPrefix(index.Keys.AllEntries), KeysOfPage);
        var first = await shards.ReadAsync(entries with { Limit = 1 }, cancellationToken).ConfigureAwait(false);
        if (!TrackerRules.IsUsable(first, index.Tracked, first))
        {
            return null;
        }

        var obsolete = 0L;
        await foreach (var page in shards.ReadAllAsync(entries, cancellationToken).ConfigureAwait(false))
        {
            obsolete += await DeleteObsoleteAsync(page.Entries, cancellationToken).ConfigureAwait(false);
        }

        var missing = 0L;
        var stored = entries with { Keys = KeyInterval.OfPrefix(index.States.Prefix) };
        await foreach (var page in shards.ReadAllAsync(stored, cancellationToken).ConfigureAwait(false))
        {
            missing += await AddMissingAsync(page.Entries, cancellationToken).ConfigureAwait(false);
        }

        // After a reset, a missing entry says nothing about the selector.
        var last = await shards.ReadAsync(entries with { Limit = 1 }, cancellationToken).ConfigureAwait(false);
        return TrackerRules.IsUsable(last, index.Tracked, first) ? new(missing, obsolete) : null;
    }

    private async Task<int> DeleteObsoleteAsync(IReadOnlyList<KeyValueEntry> page, CancellationToken cancellationToken)
    {
        var entries = page.Where(entry => index.TagOf(entry.Key.Span) is not null).ToArray();
        var tags = Array.ConvertAll(entries, entry => index.TagOf(entry.Key.Span)!);
        List<BatchOperation> deletes = [];
        var at = 0;
        await foreach (var read in states.ReadAsync(tags, cancellationToken).ConfigureAwait(false))
        {
            var entry = StoredValue.KeyOf(entries[at++]);
            var isCurrent = read.Value is { } value && index.Keys.Entry(value, read.Tag) == entry;
            if (!isCurrent && read.Failure is null)
            {
                // The grain may have returned to this value since its state was read.
                deletes.Add(index.Maintain([read.IsUnchanged, When.Exists(entry)], [Do.Delete(entry)]));
            }
        }

        var results = await Task.WhenAll(deletes.Select(delete => TryAsync(delete, cancellationToken))).ConfigureAwait(false);
        return results.Count(static isDeleted => isDeleted);
    }

    private async Task<int> AddMissingAsync(IReadOnlyList<KeyValueEntry> page, CancellationToken cancellationToken)
    {
        List<ReadState> indexed = [];
        foreach (var entry in page)
        {
            if (index.States.TagOf(entry) is { } tag
                && await states.DecodeAsync(tag, entry, cancellationToken).ConfigureAwait(false) is { Value: not null } read)
            {
                indexed.Add(read with { State = null });
            }
        }

        var results = await Task.WhenAll(indexed.Select(read => AddIfMissingAsync(read, cancellationToken))).ConfigureAwait(false);
        return results.Count(static wasMissing => wasMissing);
    }

    private async Task<bool> AddIfMissingAsync(ReadState read, CancellationToken cancellationToken)
    {
        var entry = index.Keys.Entry(read.Value!, read.Tag);
        if (await shards.Keyspace.GetEntryAsync(entry, cancellationToken).ConfigureAwait(false) is not null)
        {
            return false;
        }

        Compare[] isMissing = [read.IsUnchanged, When.Absent(entry), When.Absent(index.Keys.Mark(read.Tag))];
        return await TryAsync(index.Maintain(isMissing, [IndexWrites.Put(entry)]), cancellationToken).ConfigureAwait(false);
    }

    private async Task<bool> TryAsync(BatchOperation batch, CancellationToken cancellationToken) =>
        await shards.Keyspace.WriteAsync(batch, cancellationToken).ConfigureAwait(false) is AppliedBatch { Succeeded: true };
}
