using MultiDc.Backup.Conflicts;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Checks a backup, and restores its keyspaces one after the other, then its users.</summary>
internal sealed class RestoreRun
{
    private readonly BackupWork work;
    private readonly BackupManifest manifest;
    private readonly RestoreOptions options;
    private readonly IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen;
    private readonly RestoreCheckpoints checkpoints;
    private readonly BackupRestore restore;
    private readonly Reporter progress;
    private readonly List<KeyspaceDescriptor> done = [];
    private readonly HashSet<string> warnings = [];

    public RestoreRun(
        BackupWork work, BackupManifest manifest, RestoreOptions options, IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen)
    {
        (this.work, this.manifest, this.options, this.chosen, progress) = (work, manifest, options, chosen, work.Progress);
        var contents = chosen.SelectMany(static one => one.Keyspace.Parts.Select(static part => part.Sha256).Prepend(one.NewName));
        checkpoints = new(work, options.CheckpointFolder, $"{manifest.Id} {options.AllowLowerRevisions} {string.Join(' ', contents)}");
        restore = new(work, options, checkpoints);
    }

    /// <exception cref="BackupException">A keyspace is not restored. Those before it are.</exception>
    public async Task<IReadOnlyList<RestoredKeyspace>> RunAsync(CancellationToken cancellationToken)
    {
        await using var clients = new ClientChanges(work);
        var unwritten = new List<KeyspaceBackup>();
        var membership = new MembershipRestore(restore, progress);
        var ofMembership = new HashSet<string>();
        foreach (var (keyspace, newName) in chosen)
        {
            if (await membership.AppliesToAsync(keyspace, newName, cancellationToken).ConfigureAwait(false))
            {
                ofMembership.Add(newName);
                continue;
            }

            var found = await restore.FindAsync(newName, cancellationToken).ConfigureAwait(false);
            unwritten.Add(keyspace with { Parts = [.. keyspace.Parts.Skip(found?.Checkpoint?.Parts ?? 0)] });
            if (found is not null and not { Checkpoint.IsDone: true })
            {
                await clients.FollowAsync(found.Keyspace, FindEarlierPosition(found), cancellationToken).ConfigureAwait(false);
            }
        }

        BackupCheck.Require(work.Folder, manifest.Id, unwritten, progress, cancellationToken, WarnOfContents);

        // Nobody knows up to which moment salvaged stores have all writes.
        progress.Notice($"Restoring backup {manifest.Id}"
            + (manifest.From == DateTimeOffset.UnixEpoch ? "" : $", with all writes before {BackupManifest.Precisely(manifest.From)}"));
        var isNewSystem = chosen.Count == manifest.Keyspaces.Count && chosen.All(static one => one.NewName == one.Keyspace.Settings.Name);
        var restored = new List<RestoredKeyspace>();
        for (var i = 0; i < chosen.Count; i++)
        {
            if (ofMembership.Contains(chosen[i].NewName))
            {
                restored.Add(await membership.RunAsync(chosen[i].Keyspace, chosen[i].NewName, cancellationToken).ConfigureAwait(false));
                options.OnRestored?.Invoke(restored[^1]);
                continue;
            }

            // Others may have created it or written to it since the first look, because a backup takes long to read.
            var found = await restore.FindAsync(chosen[i].NewName, cancellationToken).ConfigureAwait(false);
            isNewSystem &= found is not { Checkpoint: null };
            if (found is { Checkpoint.IsDone: true })
            {
                progress.Notice($"{chosen[i].NewName}: it was restored before the interruption, and stays as it is");
                done.Add(found.Keyspace);
                continue;
            }

            restored.Add(await RestoreAsync(chosen[i].Keyspace, chosen[i].NewName, found, clients, DescribeRest(i), cancellationToken)
                .ConfigureAwait(false));
            options.OnRestored?.Invoke(restored[^1]);
        }

        await new BackupRights(work).RestoreIfNewAsync(manifest, isNewSystem, cancellationToken).ConfigureAwait(false);
        done.ForEach(keyspace => checkpoints.Save(keyspace, null));
        var mixed = restored.Where(static one => one.Kept > 0).ToArray();
        return mixed.Length == 0 ? restored : throw new BackupException(BackupError.Rejected, DescribeKept(mixed));
    }

    private void WarnOfContents(KeyspaceBackup keyspace, IEnumerable<BackupEntry> entries)
    {
        if (StreamEntries.FindWarning(manifest, keyspace) is { } warning && entries.Any(static entry => StreamEntries.Contains(entry))
            && warnings.Add(warning))
        {
            progress.Notice(warning);
        }

        var undeclared = MembershipRestore.DescribeUndeclared(keyspace);
        if (entries.Any(static entry => OrleansKey.IsMembershipTable(entry)) && warnings.Add(undeclared))
        {
            progress.Notice(undeclared);
        }
    }

    // A resumed restore must also respect the deletes since its first run.
    private string? FindEarlierPosition(ExistingKeyspace found)
    {
        if (options.Overwrite || !found.HasKeys)
        {
            return null;
        }

        if (found.Checkpoint?.Position is null)
        {
            ClientChanges.ReportGap(work, found.Keyspace, "its checkpoint does not cover the time of the interruption");
        }

        return found.Checkpoint?.Position;
    }

    private async Task<ExistingKeyspace> RaiseRevisionsAsync(
        KeyspaceBackup backup, ExistingKeyspace into, CancellationToken cancellationToken)
    {
        var keyspace = into.Keyspace;
        var revisions = new RestoredRevisions(work);
        if (!await revisions.MustRaiseAsync(backup, keyspace, cancellationToken).ConfigureAwait(false))
        {
            return into;
        }

        if (!options.Overwrite)
        {
            if (await revisions.TryReplaceShardsAsync(backup, keyspace, cancellationToken).ConfigureAwait(false))
            {
                var moved = await restore.WaitForNewAsync(keyspace.Name, keyspace, cancellationToken).ConfigureAwait(false);
                return into with { Keyspace = moved };
            }

            // Comparing the revisions can take long, and a reset loses all keys.
            if (await restore.FindAsync(keyspace.Name, cancellationToken).ConfigureAwait(false) is { HasKeys: true })
            {
                throw new BackupException(
                    BackupError.Rejected, $"keyspace {Shown.Quoted(keyspace.Name)} has keys now, so nothing was written to it");
            }
        }

        await revisions.ResetAsync(backup, keyspace, cancellationToken).ConfigureAwait(false);
        return await restore.FindNewAsync(keyspace.Name, keyspace, cancellationToken).ConfigureAwait(false);
    }

    private async Task<RestoredKeyspace> RestoreAsync(
        KeyspaceBackup backup, string name, ExistingKeyspace? found, ClientChanges clients, string rest,
        CancellationToken cancellationToken)
    {
        var into = found ?? await restore.CreateAsync(backup, name, cancellationToken).ConfigureAwait(false);

        // If the restore goes on, its first run has seen to the revisions.
        if (!options.AllowLowerRevisions && (options.Overwrite || !into.HasKeys))
        {
            into = await RaiseRevisionsAsync(backup, into, cancellationToken).ConfigureAwait(false);
        }

        var changes = into.Keyspace.Origin == found?.Keyspace.Origin
            ? await clients.FollowAsync(into.Keyspace, null, cancellationToken).ConfigureAwait(false)
            : clients.FollowNew(into.Keyspace);
        var (isCreated, wasUsed) = (found is null or { Checkpoint.IsCreated: true }, found is { Checkpoint: null });
        into = into with { Checkpoint = into.Checkpoint is { } own && !wasUsed ? own with { IsCreated = isCreated } : null };
        try
        {
            var restored = await restore.RunAsync(backup, into, changes, cancellationToken).ConfigureAwait(false);
            await (isCreated
                ? restore.LimitAsync(backup, name, cancellationToken)
                : new RestoredSettings(work.Client, progress).ApplyAsync(backup.Settings, new(into.Keyspace, wasUsed), cancellationToken))
                .ConfigureAwait(false);
            checkpoints.Save(into.Keyspace, into.Checkpoint is null ? null : FinalCheckpoint(restored));
            await clients.StopFollowingAsync(into.Keyspace).ConfigureAwait(false);
            done.Add(into.Keyspace);
            return restored;
        }
        catch (OperationCanceledException exception)
        {
            throw new InterruptedException(Describe("interrupted", isRefused: false), exception, cancellationToken);
        }
        catch (Exception exception) when (exception is BackupException or BackupDamagedException)
        {
            var error = (exception as BackupException)?.Error ?? BackupError.Damaged;
            throw new BackupException(error, Describe(exception.Message, error == BackupError.Rejected), exception);
        }

        // If a later keyspace is interrupted, the next run compares this one again, and reports its kept keys.
        RestoreCheckpoint FinalCheckpoint(RestoredKeyspace restored) =>
            restored.Kept > 0 ? new(isCreated) { Position = changes.Position } : new(isCreated, IsDone: true, backup.Parts.Count);

        string Describe(string cause, bool isRefused) =>
            $"keyspace {Shown.Quoted(name)} is not restored: {cause}. What was written stays. To continue, "
            + (!isRefused && !options.Overwrite && checkpoints.Read(into.Keyspace) is not null
                ? $"rerun the {work.Words.Call}. If there is a newer backup by then, add {work.Words.BackupId} {manifest.Id}"
                : rest + (isCreated && backup.HasLimits ? ". Then set the limits of sizes with 'multidc keyspace alter'" : ""));
    }

    private string DescribeKept(RestoredKeyspace[] mixed) =>
        $"somebody else has written key {mixed[0].FirstKept} of keyspace {Shown.Quoted(mixed[0].Name)} since the restore began. "
        + $"The restore kept what others wrote ({Counted.Of(mixed.Sum(static one => one.Kept), "key")}) and restored everything else. "
        + $"To discard those writes, stop the applications and {DescribeOverwrite(mixed.Select(static one => one.NameInBackup))}";

    private string DescribeRest(int from) => DescribeOverwrite(chosen.Skip(from).Select(static one => one.Keyspace.Settings.Name));

    // Without the id, it could be a newer backup, which has only a part of the keys. With the keyspaces that are restored already, it would
    // delete what was written to them since.
    private string DescribeOverwrite(IEnumerable<string> keyspaces) =>
        work.Words.RestoreRest(manifest.Id) + (chosen.Count == 1 ? "" : $", and only these keyspaces: {work.Words.Listed(keyspaces)}");
}
