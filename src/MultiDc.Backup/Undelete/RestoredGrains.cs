using System.Text;
using MultiDc.Ring;

namespace MultiDc.Backup.Undelete;

/// <summary>
/// Keeps each grain whole while missing keys are restored. Its reminders and copy marks come back with its state, even if they are outside
/// the prefix. A reminder does not come back beside a state that has changed since the backup, because the grain has probably finished it.
/// Deadlines follow the rules of reminders.
/// </summary>
internal sealed class RestoredGrains(
    BackupWork work, BackupManifest manifest, KeyspaceBackup backup, KeyspaceDescriptor keyspace, MissingKeysRequest request)
{
    private const int KeysAtOnce = 16;

    private readonly GrainKeys live = new(work, keyspace.Name);
    private readonly GrainWarnings warnings = new(work, manifest, backup, keyspace.Name, request.DryRun is not null);

    // The grains that have a state within the prefix, and whether this run has restored one.
    private readonly Dictionary<StoredGrain, bool> grains = [];

    public void NoteSeen(BackupEntry entry)
    {
        if (IsState(entry))
        {
            grains.TryAdd(StoredGrain.Of(entry), false);
        }
    }

    public void NoteWritten(BackupEntry entry)
    {
        if (IsState(entry))
        {
            grains[StoredGrain.Of(entry)] = true;
            warnings.AddIfTransactional(entry);
        }
    }

    /// <summary>Selects the missing reminders that come back. Call it when the states have been written.</summary>
    public async Task<List<BackupEntry>> SelectRemindersAsync(List<BackupEntry> missing, CancellationToken cancellationToken)
    {
        if (request.AllReminders || keyspace.HasRegisters)
        {
            return missing;
        }

        var selected = new List<BackupEntry>();
        foreach (var reminders in missing.GroupBy(static reminder => StoredGrain.Of(reminder).Application))
        {
            var states = await FindStatesOf(reminders.Key)
                .CompareAsync(reminders.Key, [.. reminders.Select(StoredGrain.Of)], cancellationToken).ConfigureAwait(false);
            selected.AddRange(reminders.Where(reminder => ComesBack(reminder, states[StoredGrain.Of(reminder)])));
        }

        return selected;
    }

    /// <summary>Restores the grains' keys outside the prefix, and prints the warnings. Returns the number of those keys.</summary>
    public async Task<long> CompleteAsync(CancellationToken cancellationToken)
    {
        var written = 0L;
        foreach (var application in grains.GroupBy(static one => one.Key.Application))
        {
            var reminders = await FindMissingOutsidePrefixAsync($"{application.Key}/reminders/", cancellationToken).ConfigureAwait(false);
            var deadlines = await FindMissingOutsidePrefixAsync($"{application.Key}/deadlines/", cancellationToken).ConfigureAwait(false);
            var due = await SelectRemindersAsync([.. reminders, .. deadlines], cancellationToken).ConfigureAwait(false);
            var marks = await FindMissingOutsidePrefixAsync($"{application.Key}/copied/", cancellationToken).ConfigureAwait(false);
            written += await WriteAllAsync(due.Concat(marks), cancellationToken).ConfigureAwait(false);
            if (application.Where(static one => one.Value).Select(static one => one.Key.Id).ToHashSet() is { Count: > 0 } restored)
            {
                await warnings.AddForRestoredAsync(application.Key, restored, cancellationToken).ConfigureAwait(false);
            }
        }

        warnings.End();
        return written;
    }

    /// <summary>Writes the keys that are still missing, and each deadline atomically with its mark. Returns their number.</summary>
    public async Task<long> WriteAllAsync(IEnumerable<BackupEntry> entries, CancellationToken cancellationToken)
    {
        var written = 0L;
        foreach (var some in entries.Chunk(KeysAtOnce))
        {
            var results = await Task.WhenAll(some.Select(entry => WriteAsync(entry, cancellationToken))).ConfigureAwait(false);
            written += results.Count(static isWritten => isWritten);
        }

        return written;
    }

    private bool IsState(BackupEntry entry) => !keyspace.HasRegisters && OrleansKey.Of(entry).Kind == OrleansKeyKind.State
        && LargeGrainState.StateOf(entry.Key.Span) is null;

    private bool IsInPrefix(BackupEntry entry) => entry.Key.Span.StartsWith(request.Prefix);

    private bool IsOfRestoredGrain(BackupEntry entry) => grains.GetValueOrDefault(StoredGrain.Of(entry));

    // The reminder service can use another keyspace than the grain storage.
    private StateComparison FindStatesOf(string application)
    {
        var own = new StateComparison(work, backup, keyspace.Name, entry => request.DryRun is not null && IsInPrefix(entry));
        var others = manifest.Keyspaces.Where(one => one != backup)
            .Select(one => new StateComparison(work, one, one.Settings.Name, static _ => false));
        return others.Prepend(own).FirstOrDefault(one => one.HasStatesOf(application)) ?? own;
    }

    private bool ComesBack(BackupEntry reminder, LiveState state)
    {
        var isDeadline = OrleansKey.Of(reminder).Kind == OrleansKeyKind.Deadline;
        var name = $"{(isDeadline ? "deadline" : "reminder")} {Shown.Quoted(reminder.Key.Span)}";
        if (!IsInPrefix(reminder) && !IsOfRestoredGrain(reminder))
        {
            if (state == LiveState.AsInBackup)
            {
                warnings.Add($"{name} is missing, but the state of its grain is not. If an interrupted run has restored that state, use "
                    + "--grain or add --all-reminders");
            }

            return false;
        }

        if (state == LiveState.Changed)
        {
            warnings.Add($"{name} is not restored, because the state of its grain has changed since the backup. To roll back both, use "
                + "--grain. To restore it anyway, add --all-reminders");
            return false;
        }

        if (state == LiveState.Unreadable || !IsOfRestoredGrain(reminder))
        {
            warnings.Add($"{name} comes back without a restore of its grain's state. If the grain had finished it, it "
                + $"{(isDeadline ? "runs" : "ticks")} again");
        }

        return true;
    }

    private async Task<List<BackupEntry>> FindMissingOutsidePrefixAsync(string prefix, CancellationToken cancellationToken)
    {
        var candidates = MissingKeysRequest.Read(work.Folder, backup, prefix)
            .Where(entry => !IsInPrefix(entry) && grains.ContainsKey(StoredGrain.Of(entry)))
            .Select(static entry => entry with { Key = entry.Key.ToArray(), Value = entry.Value!.Value.ToArray() });
        var missing = new List<BackupEntry>();
        foreach (var some in candidates.Chunk(KeysAtOnce))
        {
            var areMissing = await Task.WhenAll(some.Select(entry => IsMissingAsync(entry, cancellationToken))).ConfigureAwait(false);
            missing.AddRange(some.Where((_, index) => areMissing[index]));
        }

        return missing;
    }

    // If the user may not read the key of a restored grain, the write reports that.
    private async Task<bool> IsMissingAsync(BackupEntry entry, CancellationToken cancellationToken)
    {
        var found = await live.TryScanAsync(Encoding.UTF8.GetString(entry.Key.Span), 1, cancellationToken).ConfigureAwait(false);
        return found is null ? IsOfRestoredGrain(entry) : !found.Exists(one => one.Key.Span.SequenceEqual(entry.Key.Span));
    }

    private async Task<bool> WriteAsync(BackupEntry entry, CancellationToken cancellationToken)
    {
        if (request.DryRun is { } list)
        {
            list(entry.Key);
            return true;
        }

        var isWritten = await live.TryWriteAsync(RestoreWrites.PutOf(entry, null), null, cancellationToken).ConfigureAwait(false);
        if (isWritten is null)
        {
            warnings.Add($"{Shown.Quoted(entry.Key.Span)} belongs to a restored grain, but you lack the permission to restore it");
        }

        return isWritten == true;
    }
}
