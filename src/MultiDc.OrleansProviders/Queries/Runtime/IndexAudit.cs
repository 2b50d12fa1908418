using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>
/// Compares an index with its states, and deletes obsolete entries. It stops at the first missing entries, because the entries that look
/// obsolete may then be those that another silo needs.
/// </summary>
internal sealed class IndexAudit(IndexDefinition index, KeyspaceShards shards)
{
    private const int KeysOfPage = 64;
    private const int KeysOfSample = 16;

    private readonly StateReader states = new(shards.Keyspace, index.States, index.Select);
    private readonly EntryCheck check = new(index, shards);

    private Position? position;
    private long obsolete;

    /// <summary>The key of a state that has neither its entry nor a mark. Null unless the audit has found one.</summary>
    public string? Missing { get; private set; }

    /// <summary>Checks only the first few states of each shard, and sets <see cref="Missing"/>.</summary>
    public async Task SampleAsync(CancellationToken cancellationToken)
    {
        var keyspace = await shards.DescribeAsync(cancellationToken).ConfigureAwait(false);
        await Task.WhenAll(Enumerable.Range(0, keyspace.ShardCount).Select(async shard =>
        {
            var page = await shards.ReadAsync(states.PagesOf(keyspace, shard, KeysOfSample), cancellationToken).ConfigureAwait(false);
            await CountMissingAsync(page, cancellationToken).ConfigureAwait(false);
        })).ConfigureAwait(false);
    }

    /// <summary>Null if the index is not complete.</summary>
    /// <exception cref="MultiDcException">A request has failed. The next call continues there.</exception>
    public async Task<AuditRecord?> RunAsync(CancellationToken cancellationToken)
    {
        var keyspace = await shards.DescribeAsync(cancellationToken).ConfigureAwait(false);
        if (position?.Group != keyspace.Group)
        {
            position = new(keyspace.Group, 0);
        }

        for (; position.Shard < keyspace.ShardCount; position = new(keyspace.Group, position.Shard + 1))
        {
            var entries = new ShardPageRequest(keyspace, position.Shard, KeyInterval.OfPrefix(index.Keys.AllEntries), KeysOfPage);
            position.First ??= await shards.ReadAsync(entries with { Limit = 1 }, cancellationToken).ConfigureAwait(false);
            if (!TrackerRules.IsUsable(position.First, index.Tracked, position.First))
            {
                position = new(keyspace.Group, position.Shard);
                return null;
            }

            if (await FindMissingAsync(keyspace, position, cancellationToken).ConfigureAwait(false) is > 0 and var missing)
            {
                return new(missing, obsolete);
            }

            await foreach (var page in shards.ReadAllAsync(entries with { LastKey = position.LastEntry }, cancellationToken)
                .ConfigureAwait(false))
            {
                obsolete += await DeleteObsoleteAsync(page.Entries, cancellationToken).ConfigureAwait(false);
                position.LastEntry = LastKeyOf(page) ?? position.LastEntry;
            }
        }

        return new(0, obsolete);
    }

    private static byte[]? LastKeyOf(ShardPage page) => page.Entries is [.., var last] ? last.Key.ToArray() : null;

    private async Task<int> FindMissingAsync(KeyspaceDescriptor keyspace, Position at, CancellationToken cancellationToken)
    {
        var request = states.PagesOf(keyspace, at.Shard, KeysOfPage) with { LastKey = at.LastState };
        await foreach (var page in shards.ReadAllAsync(request, cancellationToken).ConfigureAwait(false))
        {
            if (await CountMissingAsync(page, cancellationToken).ConfigureAwait(false) is > 0 and var missing)
            {
                return missing;
            }

            at.LastState = LastKeyOf(page) ?? at.LastState;
        }

        return 0;
    }

    private async Task<int> CountMissingAsync(ShardPage page, CancellationToken cancellationToken)
    {
        var reads = await states.ReadPageAsync(page.Entries, cancellationToken).Select(static read => read with { State = null })
            .ToListAsync(cancellationToken).ConfigureAwait(false);
        var missing = await check.FindMissingAsync(reads, cancellationToken).ConfigureAwait(false);
        if (missing is [var first, ..])
        {
            Missing = first;
        }

        return missing.Length;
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

    private async Task<bool> TryAsync(BatchOperation batch, CancellationToken cancellationToken) =>
        await shards.Keyspace.WriteAsync(batch, cancellationToken).ConfigureAwait(false) is AppliedBatch { Succeeded: true };

    /// <summary>How far the audit has come in a shard.</summary>
    private sealed record Position(string Group, int Shard)
    {
        public ShardPage? First { get; set; }

        public byte[]? LastEntry { get; set; }

        public byte[]? LastState { get; set; }
    }
}
