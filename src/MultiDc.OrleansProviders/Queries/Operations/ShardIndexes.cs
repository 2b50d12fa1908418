using System.Text;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using static MultiDc.OrleansProviders.Queries.Core.IndexIds;

namespace MultiDc.OrleansProviders.Queries.Operations;

/// <summary>What one shard has of an application's indexes. Its cost does not grow with their entries and marks.</summary>
internal sealed class ShardIndexes(ApplicationKeys application, KeyspaceDescriptor keyspace, int shard)
{
    private const int KeysOfPage = 32;

    private readonly Dictionary<string, IndexStatus> found = new(StringComparer.Ordinal);
    private readonly Dictionary<string, IndexTracker> trackers = new(StringComparer.Ordinal);

    public KeyspaceDescriptor Keyspace => keyspace;

    public int Number => shard;

    /// <summary>This shard's part of each status. The marks are not counted.</summary>
    public IEnumerable<IndexStatus> Parts => found.Values;

    /// <summary>The trackers by the IDs of their indexes.</summary>
    public IReadOnlyDictionary<string, IndexTracker> Trackers => trackers;

    public async Task ReadAsync(IInspectedKeyspace source, CancellationToken cancellationToken)
    {
        var request = new ShardPageRequest(keyspace, shard, KeyInterval.OfPrefix(application.AllIndexes), KeysOfPage);
        var page = await source.ReadShardAsync(request, cancellationToken).ConfigureAwait(false);
        foreach (var tracker in page.Trackers)
        {
            Add(tracker);
        }

        while (true)
        {
            foreach (var entry in page.Entries)
            {
                Add(entry);
            }

            if (!page.HasMore)
            {
                return;
            }

            request = request with { LastKey = SkipFrom(page.Entries[^1]) };
            page = await source.ReadShardAsync(request, cancellationToken).ConfigureAwait(false);
        }
    }

    // A record in an unknown format must not hide the rest of the index.
    private static T? TryDecode<T>(KeyValueEntry entry)
        where T : class
    {
        try
        {
            return StoredValue.JsonOf<T>(entry);
        }
        catch (OrleansException)
        {
            return null;
        }
    }

    private string[] PathOf(KeyValueEntry entry) => StoredValue.KeyOf(entry)[application.AllIndexes.Length..].Split('/', 3);

    // The digit zero is the character after the slash.
    private byte[] SkipFrom(KeyValueEntry last) => PathOf(last) switch
    {
        [var id, var kind and ("e" or "m"), _] when IsId(id) => KeyOf($"{id}/{kind}0"),

        // Any number of unrelated keys may share the prefix.
        [var other and not ("workers" or "audits"), _, ..] when !IsId(other) && Ascii.IsValid(other) => KeyOf($"{other}0"),
        _ => last.Key.ToArray(),
    };

    private byte[] KeyOf(string path) => Encoding.UTF8.GetBytes(application.AllIndexes + path);

    private IndexStatus PartOf(string id) => found.GetValueOrDefault(id) ?? new(id, keyspace.ShardCount);

    private void Add(IndexTracker tracker)
    {
        var prefix = tracker.Index.IndexPrefix;
        if (prefix.StartsWith(application.AllIndexes, StringComparison.Ordinal)
            && prefix[application.AllIndexes.Length..].Split('/') is [var id, ""] && IsId(id))
        {
            trackers[id] = tracker;
            found[id] = PartOf(id) with { TrackedShards = 1, CompleteShards = tracker.IsComplete ? 1 : 0 };
        }
    }

    private void Add(KeyValueEntry entry)
    {
        switch (PathOf(entry))
        {
            case ["workers", var id] when IsId(id):
                // A key that does not expire has no worker. An operator or a restore has written it.
                var worker = TryDecode<WorkerRecord>(entry) ?? new(Guid.Empty, "unknown", null);
                found[id] = PartOf(id) with { Worker = entry.Lease.IsNone ? null : worker };
                break;
            case ["audits", var id] when IsId(id):
                found[id] = PartOf(id) with { Audit = TryDecode<AuditRecord>(entry) };
                break;
            case [var id, "b", _] when IsId(id) && FindProgress(id, entry) is { } progress:
                found[id] = PartOf(id) with { StatesDone = progress.States };
                break;
            case [var id, "m", _] when IsId(id) && PartOf(id).Marks == 0:
                found[id] = PartOf(id) with { Marks = 1, FirstMarks = entry.ModifyRevision.Value };
                break;
            case [var id, _, ..] when IsId(id):
                found[id] = PartOf(id);
                break;
        }
    }

    private BuildProgress? FindProgress(string id, KeyValueEntry entry) =>
        trackers.GetValueOrDefault(id) is { IsComplete: false } tracker
        && TryDecode<BuildProgress>(entry) is { } progress && progress.IsOf(keyspace.Group, tracker.Generation)
            ? progress
            : null;
}
