using System.Runtime.CompilerServices;
using MultiDc.Backup.Conflicts;
using MultiDc.Backup.Exclusion;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup.Undelete;

/// <summary>
/// Writes the keys that a backup has and a live keyspace lacks. Each write requires its key to be absent, so clients can keep writing,
/// and a repeated run needs no checkpoint. The user may have access only to the prefix, so a refusal outside it is only a warning.
/// </summary>
internal sealed class MissingKeysRestore(
    BackupWork work, KeyspaceBackup backup, KeyspaceDescriptor keyspace, MissingKeysRequest request, IClientChanges changes,
    RestoredGrains grains)
{
    private readonly MissingKeysResult result = new(backup.Settings.Name, keyspace.Name);
    private readonly KeptKeys kept = new(work, keyspace, changes);
    private readonly RegisterScan reader = new(work, keyspace);
    private readonly ProcessKeys ofProcesses = new(keyspace, backup.Settings);

    // A large state sorts before its parts, but is written after them, so that no grain reads an incomplete state.
    private readonly Dictionary<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> largeStates = new(KeyEquality.Instance);
    private readonly List<BackupEntry> reminders = [];
    private readonly List<BackupEntry> deadlines = [];
    private long bytes;
    private long streamKeys;

    public async Task<MissingKeysResult> RunAsync(CancellationToken cancellationToken)
    {
        await using var holds = new GrainHolds(work);
        var affected = await FindAffectedGrainsAsync(cancellationToken).ConfigureAwait(false);
        await HoldAsync().ConfigureAwait(false);
        await WriteAsync(FindMissingAsync(cancellationToken), cancellationToken).ConfigureAwait(false);
        await WriteAsync(FindCompleteStatesAsync(cancellationToken), cancellationToken).ConfigureAwait(false);
        await WriteAsync(FindDueRemindersAsync(cancellationToken), cancellationToken).ConfigureAwait(false);
        var due = await grains.SelectRemindersAsync(deadlines, cancellationToken).ConfigureAwait(false);
        result.Skipped += deadlines.Count - due.Count;
        result.Written += await grains.WriteAllAsync(due, cancellationToken).ConfigureAwait(false);
        result.Written += await grains.CompleteAsync(cancellationToken).ConfigureAwait(false);

        // If a hold has lapsed, a grain may have loaded its state before that was back.
        await HoldAsync().ConfigureAwait(false);
        result.Written -= kept.RefusedPuts;
        result.Existing += kept.WrittenByClients;
        result.DeletedMeanwhile = kept.DeletedByClients;
        result.Doubtful = kept.Doubtful;
        result.Skipped += streamKeys;
        if (streamKeys > 0)
        {
            work.Progress.Notice($"{keyspace.Name}: warning: skipping {Counted.Of(streamKeys, "key")} of streams, which can only be "
                + $"restored with the whole keyspace. {StreamEntries.Advice}");
        }

        return result;

        async Task HoldAsync()
        {
            foreach (var (application, held) in affected)
            {
                await holds.HoldAsync(keyspace, application, held, staysOpen: true, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    // A key that goes missing after this look stays deleted, so no other grain is affected.
    private async Task<Dictionary<string, HeldGrains>> FindAffectedGrainsAsync(CancellationToken cancellationToken)
    {
        // True if a state is missing. Such a grain may have started empty, and saving that would keep the state from coming back.
        var affected = new Dictionary<StoredGrain, bool>();
        foreach (var entries in request.DryRun is null && !keyspace.HasRegisters ? request.Read(work.Folder, backup) : [])
        {
            var ofGrains = Array.FindAll(entries, static entry => NeedsHold(entry));
            var absent = ofGrains is []
                ? []
                : await FindAbsentAsync([.. ofGrains.Select(static entry => entry.Key)], cancellationToken).ConfigureAwait(false);
            foreach (var entry in ofGrains.Where(entry => absent.Contains(entry.Key)))
            {
                var grain = StoredGrain.Of(entry);
                affected[grain] = affected.GetValueOrDefault(grain) || OrleansKey.Of(entry).Kind == OrleansKeyKind.State;
            }
        }

        return affected.GroupBy(static one => one.Key.Application).Where(static one => LiveApplications.IsName(one.Key)).ToDictionary(
            static application => application.Key,
            static application => HeldGrains.Of(
                [.. application.Select(static one => one.Key.Id)],
                application.Where(static one => one.Value).Select(static one => one.Key.Id)));

        static bool NeedsHold(BackupEntry entry) =>
            OrleansKey.Of(entry).Kind is OrleansKeyKind.State or OrleansKeyKind.Reminder or OrleansKeyKind.Deadline
            && LargeGrainState.StateOf(entry.Key.Span) is null;
    }

    private bool IsOfRunningProcess(BackupEntry entry) => keyspace.Purpose == KeyspacePurpose.Membership || ofProcesses.WasHeld(entry)
        || OrleansKey.Of(entry).Kind == OrleansKeyKind.Owned;

    private async Task WriteAsync(IAsyncEnumerable<BackupEntry> entries, CancellationToken cancellationToken)
    {
        var client = work.Client.WritingOnlyTo(keyspace);
        await using var writes = new BulkWriter(client, keyspace.Name, keyspace, work.Timeout, null, cancellationToken)
        {
            OnDelay = work.Progress.Notice,
            Conflicts = kept,
        };
        await foreach (var entry in entries.ConfigureAwait(false))
        {
            var left = RestoreWrites.TimeLeft(backup, entry, work.Time.GetUtcNow());
            if (left < TimeToLive.MinLength)
            {
                result.Expired++;
                continue;
            }

            if (changes.WasDeleted(entry.Key))
            {
                kept.AddDeleted(entry.Key);
                continue;
            }

            result.Written++;
            grains.NoteWritten(entry);
            if (request.DryRun is { } list)
            {
                list(entry.Key);
                continue;
            }

            bytes += EntryCodec.LengthOf(entry);
            work.Progress.Report(BackupStep.Writing, keyspace.Name, result.Written, bytes);
            await work.Rate.SpendAsync(EntryCodec.LengthOf(entry), cancellationToken).ConfigureAwait(false);
            if (!await writes.AddAsync(new(RestoreWrites.PutOf(entry, left))).ConfigureAwait(false))
            {
                break;
            }
        }

        await RestoreWrites.CompleteAsync(writes, keyspace.Name, cancellationToken).ConfigureAwait(false);
    }

    private async IAsyncEnumerable<BackupEntry> FindMissingAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (var entries in request.Read(work.Folder, backup))
        {
            var absent = await FindAbsentAsync([.. entries.Select(static entry => entry.Key)], cancellationToken).ConfigureAwait(false);
            foreach (var entry in entries)
            {
                grains.NoteSeen(entry);
                if (!absent.Contains(entry.Key))
                {
                    result.Existing++;
                }
                else if (StreamEntries.Contains(entry))
                {
                    // Streams delete their keys in normal operation. A restored outbox entry, for example, would be published again.
                    streamKeys++;
                }
                else if (IsOfRunningProcess(entry) || await IsUnusedPartAsync(entry.Key, cancellationToken).ConfigureAwait(false))
                {
                    result.Skipped++;
                }
                else if (OrleansKey.Of(entry).Kind == OrleansKeyKind.Reminder)
                {
                    reminders.Add(entry with { Key = entry.Key.ToArray(), Value = entry.Value!.Value.ToArray() });
                }
                else if (OrleansKey.Of(entry).Kind == OrleansKeyKind.Deadline)
                {
                    deadlines.Add(entry with { Key = entry.Key.ToArray(), Value = entry.Value!.Value.ToArray() });
                }
                else if (LargeGrainState.PartsOf(entry.Key.Span, entry.Value!.Value.Span).Length > 0)
                {
                    largeStates.Add(entry.Key.ToArray(), entry.Value.Value.ToArray());
                }
                else
                {
                    yield return entry;
                }
            }
        }
    }

    // Reminders follow the states, so that none ticks for a grain that is still empty.
    private async IAsyncEnumerable<BackupEntry> FindDueRemindersAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var due = await grains.SelectRemindersAsync(reminders, cancellationToken).ConfigureAwait(false);
        result.Skipped += reminders.Count - due.Count;
        foreach (var reminder in due)
        {
            yield return reminder;
        }
    }

    private async IAsyncEnumerable<BackupEntry> FindCompleteStatesAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (var (key, value) in largeStates)
        {
            // The backup may have been taken during the delete, or a silo may have swept the parts while no state named them.
            var parts = LargeGrainState.PartsOf(key.Span, value.Span);
            if (request.DryRun is null && (await FindAbsentAsync(parts, cancellationToken).ConfigureAwait(false)).Count > 0)
            {
                result.Incomplete++;
                work.Progress.Notice($"{keyspace.Name}: grain state {Shown.Quoted(key.Span)} is not restored, because a part is missing");
                continue;
            }

            yield return new(key, value, Revision: 0, Lease: 0);
        }
    }

    // A grain that saves a new state deletes the parts of the old one.
    private async ValueTask<bool> IsUnusedPartAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken)
    {
        if (LargeGrainState.StateOf(key.Span) is not { } state)
        {
            return false;
        }

        if (!largeStates.TryGetValue(state, out var value))
        {
            var live = await reader.ReadAsync([state], cancellationToken).SingleAsync(cancellationToken).ConfigureAwait(false);
            value = live.Entry?.Value ?? default;
        }

        return !LargeGrainState.PartsOf(state, value.Span).Any(part => part.Span.SequenceEqual(key.Span));
    }

    private async Task<HashSet<ReadOnlyMemory<byte>>> FindAbsentAsync(ReadOnlyMemory<byte>[] sorted, CancellationToken cancellationToken)
    {
        var absent = sorted.ToHashSet(KeyEquality.Instance);
        var range = KeyInterval.Between(sorted[0], (byte[])[.. sorted[^1].Span, 0]);
        var present = keyspace.HasRegisters
            ? reader.ReadAsync(sorted, cancellationToken).Select(static read => read.Entry).OfType<KeyValueEntry>()
            : PatientScan.RunAsync(work, keyspace.Name, range, cancellationToken);
        await foreach (var entry in present.ConfigureAwait(false))
        {
            absent.Remove(entry.Key);
        }

        return absent;
    }
}
