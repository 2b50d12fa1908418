using System.Text;
using MultiDc.Client;
using MultiDc.OrleansProviders.Queries.Core;

namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>
/// Finds states that have neither their entry nor a mark in a complete index. That proves that some silo has computed another value from
/// the same bytes, for a reason that the fingerprint does not cover. It only reads.
/// </summary>
internal sealed class EntryCheck(IndexDefinition index, KeyspaceShards shards)
{
    /// <summary>Returns the keys of those states.</summary>
    public async Task<string[]> FindMissingAsync(IEnumerable<ReadState> states, CancellationToken cancellationToken)
    {
        var indexed = states.Where(static read => read.Value is not null).ToArray();
        var results = await Task.WhenAll(indexed.Select(read => IsMissingAsync(read, cancellationToken))).ConfigureAwait(false);
        return [.. indexed.Where((_, at) => results[at]).Select(static read => read.Key)];
    }

    private static KeyInterval Only(string key) => KeyInterval.Between(key, key + '\0');

    private async Task<bool> IsMissingAsync(ReadState read, CancellationToken cancellationToken)
    {
        var entry = index.Keys.Entry(read.Value!, read.Tag);
        if (await shards.Keyspace.GetEntryAsync(entry, cancellationToken).ConfigureAwait(false) is not null)
        {
            return false;
        }

        // A state without a mark has its entry, and keeps it until the state changes or the tracker is reset.
        var keyspace = await shards.DescribeAsync(cancellationToken).ConfigureAwait(false);
        var shard = keyspace.ShardOf(Encoding.UTF8.GetBytes(read.Key)).Number;
        var request = new ShardPageRequest(keyspace, shard, Only(index.Keys.Mark(read.Tag)), 1);
        var marks = await shards.ReadAsync(request, cancellationToken).ConfigureAwait(false);
        if (marks.Entries.Count > 0)
        {
            return false;
        }

        var entries = await shards.ReadAsync(request with { Keys = Only(entry) }, cancellationToken).ConfigureAwait(false);
        if (entries.Entries.Count > 0 || !TrackerRules.IsUsable(entries, index.Tracked, marks))
        {
            return false;
        }

        var state = await shards.Keyspace.GetEntryAsync(read.Key, cancellationToken).ConfigureAwait(false);
        return state?.ModifyRevision.Value == read.Revision;
    }
}
