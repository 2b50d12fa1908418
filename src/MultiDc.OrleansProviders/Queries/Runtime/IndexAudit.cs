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

    private Position? position;
    private AuditRecord found = new(0, 0);

    /// <summary>Null if the index is not complete.</summary>
    /// <exception cref="MultiDcException">A request has failed. The next call continues there.</exception>
    public async Task<AuditRecord?> RunAsync(CancellationToken cancellationToken)
    {
        var keyspace = await shards.DescribeAsync(cancellationToken).ConfigureAwait(false);
        if (position?.Group != keyspace.Group)
        {
            position = new(keyspace.Group, 0);
        }

        while (position.Shard < keyspace.ShardCount)
        {
            if (!await AuditShardAsync(keyspace, position, cancellationToken).ConfigureAwait(false))
            {
                position = new(keyspace.Group, position.Shard);
                return null;
            }

            position = new(keyspace.Group, position.Shard + 1);
        }

        return found;
    }

    private async Task<bool> AuditShardAsync(KeyspaceDescriptor keyspace, Position at, CancellationToken cancellationToken)
    {
        var entries = new ShardPageRequest(keyspace, at.Shard, KeyInterval.OfPrefix(index.Keys.AllEntries), KeysOfPage);
        var first = at.First ??= await shards.ReadAsync(entries with { Limit = 1 }, cancellationToken).ConfigureAwait(false);
        if (!TrackerRules.IsUsable(first, index.Tracked, first))
        {
            return false;
        }

        await foreach (var page in shards.ReadAllAsync(entries with { LastKey = at.LastEntry }, cancellationToken).ConfigureAwait(false))
        {
            var obsolete = await DeleteObsoleteAsync(page.Entries, cancellationToken).ConfigureAwait(false);
            found = found with { Obsolete = found.Obsolete + obsolete };
            at.LastEntry = LastKeyOf(page) ?? at.LastEntry;
        }

        var stored = entries with { Keys = KeyInterval.OfPrefix(index.States.Prefix), LastKey = at.LastState };
        await foreach (var page in shards.ReadAllAsync(stored, cancellationToken).ConfigureAwait(false))
        {
            at.Missing += await AddMissingAsync(page.Entries, cancellationToken).ConfigureAwait(false);
            at.LastState = LastKeyOf(page) ?? at.LastState;
        }

        // After a reset, a missing entry says nothing about the selector.
        var last = await shards.ReadAsync(entries with { Limit = 1 }, cancellationToken).ConfigureAwait(false);
        if (!TrackerRules.IsUsable(last, index.Tracked, first))
        {
            return false;
        }

        found = found with { Missing = found.Missing + at.Missing };
        return true;
    }

    private static byte[]? LastKeyOf(ShardPage page) => page.Entries is [.., var last] ? last.Key.ToArray() : null;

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

    /// <summary>How far the audit has come in a shard.</summary>
    private sealed record Position(string Group, int Shard)
    {
        public ShardPage? First { get; set; }

        public byte[]? LastEntry { get; set; }

        public byte[]? LastState { get; set; }

        public long Missing { get; set; }
    }
}
