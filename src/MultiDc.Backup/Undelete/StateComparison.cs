using System.Collections.Concurrent;

namespace MultiDc.Backup.Undelete;

internal enum LiveState
{
    AsInBackup,
    Changed,
    Unreadable,
}

/// <summary>Compares the live states of grains with those of a backup.</summary>
/// <param name="work">The restore.</param>
/// <param name="backup">One keyspace of the backup.</param>
/// <param name="keyspace">The live keyspace that corresponds to it.</param>
/// <param name="isAssumedRestored">In a dry run: selects the states that a real run would have written if they are missing.</param>
internal sealed class StateComparison(BackupWork work, KeyspaceBackup backup, string keyspace, Func<BackupEntry, bool> isAssumedRestored)
{
    private const int GrainsAtOnce = 16;

    private readonly GrainKeys live = new(work, keyspace);

    public bool HasStatesOf(string application) => MissingKeysRequest.Read(work.Folder, backup, $"{application}/state/").Any();

    /// <summary>The grains must be of one application.</summary>
    public async Task<IReadOnlyDictionary<StoredGrain, LiveState>> CompareAsync(
        string application, HashSet<StoredGrain> grains, CancellationToken cancellationToken)
    {
        var backedUp = MissingKeysRequest.Read(work.Folder, backup, $"{application}/state/")
            .Where(entry => grains.Contains(StoredGrain.Of(entry)))
            .ToLookup(
                StoredGrain.Of,
                entry => new Saved(GrainKeys.FingerprintOf(entry.Key.Span, entry.Value!.Value.Span), isAssumedRestored(entry)));
        var states = new ConcurrentDictionary<StoredGrain, LiveState>();
        var paced = new ParallelOptions { MaxDegreeOfParallelism = GrainsAtOnce, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(grains, paced, async (grain, stop) =>
            states[grain] = await CompareAsync(grain, [.. backedUp[grain]], stop).ConfigureAwait(false)).ConfigureAwait(false);
        return states;
    }

    private async Task<LiveState> CompareAsync(StoredGrain grain, Saved[] saved, CancellationToken cancellationToken)
    {
        if (await live.TryScanAsync(grain.StatePrefix, int.MaxValue, cancellationToken).ConfigureAwait(false) is not { } entries)
        {
            return LiveState.Unreadable;
        }

        // A state that exists with another value stays in the set, so it still makes a difference.
        var now = entries.Select(static one => GrainKeys.FingerprintOf(one.Key.Span, one.Value.Span))
            .Concat(saved.Where(static one => one.IsAssumedRestored).Select(static one => one.Fingerprint)).OfType<string>().ToHashSet();
        return now.SetEquals(saved.Select(static one => one.Fingerprint).OfType<string>()) ? LiveState.AsInBackup : LiveState.Changed;
    }

    private sealed record Saved(string? Fingerprint, bool IsAssumedRestored);
}
