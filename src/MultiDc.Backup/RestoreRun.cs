using MultiDc.Backup.Chains;
using MultiDc.Backup.Exclusion;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Checks a backup, closes its keyspaces, restores and opens one after the other, and then adds its users.</summary>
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
    private readonly ClosedKeyspaces closed;

    // By the keyspace's name in the backup.
    private readonly Dictionary<string, HashSet<string>> applications = [];

    public RestoreRun(
        BackupWork work, BackupManifest manifest, RestoreOptions options, IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen,
        bool mustNameSystem)
    {
        (this.work, this.manifest, this.options, this.chosen, progress) = (work, manifest, options, chosen, work.Progress);
        var contents = chosen.SelectMany(static one => one.Keyspace.Parts.Select(static part => part.Sha256).Prepend(one.NewName));
        checkpoints = new(work, options.CheckpointFolder, $"{manifest.Id} {options.AllowLowerRevisions} {string.Join(' ', contents)}");
        restore = new(work, options, checkpoints) { UnnamedSystem = mustNameSystem ? manifest.ClusterId : null };
        var source = new RestoreSource(manifest.Id, options.NewName is null ? null : chosen[0].Keyspace.Settings.Name);
        closed = new(work, source, isBackupNamed: options is { BackupId: not null, IsBackupIdImplied: false });
    }

    /// <exception cref="BackupException">A keyspace is not restored. Those before it are.</exception>
    public async Task<IReadOnlyList<RestoredKeyspace>> RunAsync(CancellationToken cancellationToken)
    {
        await using var holds = new GrainHolds(work);
        try
        {
            return await RestoreAllAsync(holds, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            await closed.OpenUnchangedAsync().ConfigureAwait(false);
        }
    }

    private async Task<IReadOnlyList<RestoredKeyspace>> RestoreAllAsync(GrainHolds holds, CancellationToken cancellationToken)
    {
        await closed.RequireCurrentSilosAsync(cancellationToken).ConfigureAwait(false);
        var present = await closed.ListAsync(cancellationToken).ConfigureAwait(false);
        closed.RequireMayTakeOver(present.IntersectBy(chosen.Select(static one => one.NewName), static one => one.Name));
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
            applications[keyspace.Settings.Name] = [];
        }

        BackupCheck.Require(work.Folder, manifest.Id, unwritten, progress, cancellationToken, NoteContents);
        var existing = await CloseAsync([.. chosen.Where(one => !ofMembership.Contains(one.NewName))], holds, cancellationToken)
            .ConfigureAwait(false);

        progress.Notice(DescribeBackup());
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

            var found = existing.GetValueOrDefault(chosen[i].NewName);
            isNewSystem &= found is not { Checkpoint: null };
            if (found is { Checkpoint.IsDone: true })
            {
                progress.Notice($"{chosen[i].NewName}: it was restored before the interruption, and stays as it is");
                done.Add(found.Keyspace);
                continue;
            }

            restored.Add(await RestoreAsync(chosen[i].Keyspace, chosen[i].NewName, found, holds, DescribeRest(i), cancellationToken)
                .ConfigureAwait(false));
            options.OnRestored?.Invoke(restored[^1]);
        }

        await new BackupRights(work).RestoreIfNewAsync(manifest, isNewSystem, cancellationToken).ConfigureAwait(false);
        done.ForEach(keyspace => checkpoints.Save(keyspace, null));
        return restored;
    }

    private string DescribeBackup()
    {
        // Nobody knows up to which moment salvaged stores have all writes. A restore point is known by the time in its id, and the
        // slightly earlier time of its writes would select the point before it.
        if (manifest.From == DateTimeOffset.UnixEpoch || ChainFetch.TimeOf(manifest.Id) is not null)
        {
            return $"Restoring backup {manifest.Id}";
        }

        return $"Restoring backup {manifest.Id}, with all writes before {BackupManifest.Precisely(manifest.From)}";
    }

    // Returns the keyspaces that exist. All are closed before the first write, so that a refusal changes nothing.
    private async Task<Dictionary<string, ExistingKeyspace>> CloseAsync(
        (KeyspaceBackup Keyspace, string NewName)[] targets, GrainHolds holds, CancellationToken cancellationToken)
    {
        // Others may have created a keyspace or written to it since the first look, because a backup takes long to read.
        var existing = new Dictionary<string, ExistingKeyspace>();
        var unfinished = new List<(KeyspaceDescriptor Keyspace, HashSet<string> Applications)>();
        foreach (var (backup, name) in targets)
        {
            if (await restore.FindAsync(name, cancellationToken).ConfigureAwait(false) is not { } found)
            {
                continue;
            }

            existing[name] = found;
            if (found is not { Checkpoint.IsDone: true })
            {
                var live = options.Overwrite && found.HasKeys
                    ? await LiveApplications.FindAsync(work, found.Keyspace, cancellationToken).ConfigureAwait(false)
                    : [];
                unfinished.Add((found.Keyspace, [.. live, .. applications[backup.Settings.Name]]));
            }
        }

        // Grains stop first, so that their calls wait instead of failing. The second look finds silos that have started meanwhile.
        await HoldAsync().ConfigureAwait(false);
        foreach (var (keyspace, _) in unfinished)
        {
            await closed.CloseAsync(keyspace, cancellationToken).ConfigureAwait(false);
        }

        await HoldAsync().ConfigureAwait(false);
        foreach (var (keyspace, _) in unfinished)
        {
            existing[keyspace.Name] = await restore.ExamineAsync(keyspace, keyspace.IsRestoring, cancellationToken).ConfigureAwait(false);
        }

        return existing;

        async Task HoldAsync()
        {
            foreach (var (keyspace, names) in unfinished)
            {
                foreach (var application in names)
                {
                    await holds.HoldAsync(keyspace, application, HeldGrains.All, staysOpen: false, cancellationToken).ConfigureAwait(false);
                }
            }
        }
    }

    private void NoteContents(KeyspaceBackup keyspace, IEnumerable<BackupEntry> entries)
    {
        applications[keyspace.Settings.Name].UnionWith(
            entries.Select(OrleansKey.Of).Where(static key => key.IsOfGrain).Select(static key => key.Application)
                .Where(LiveApplications.IsName));
        if (StreamEntries.FindWarning(manifest, keyspace) is { } warning && entries.Any(static entry => StreamEntries.Contains(entry))
            && warnings.Add(warning))
        {
            progress.Notice(warning);
        }
    }

    private async Task<ExistingKeyspace> RaiseRevisionsAsync(
        KeyspaceBackup backup, ExistingKeyspace into, bool hasRunningSilos, CancellationToken cancellationToken)
    {
        var keyspace = into.Keyspace;
        var revisions = new RestoredRevisions(work);
        if (!await revisions.MustRaiseAsync(backup, keyspace, cancellationToken).ConfigureAwait(false))
        {
            return into;
        }

        // Unlike a reset, new shards keep the leases and the other keys of running processes.
        if (await revisions.TryReplaceShardsAsync(backup, keyspace, cancellationToken).ConfigureAwait(false))
        {
            return into with { Keyspace = await restore.WaitForNewAsync(keyspace.Name, keyspace, cancellationToken).ConfigureAwait(false) };
        }

        if (hasRunningSilos || await LiveKeys.AnyOfProcessesAsync(work, keyspace, cancellationToken).ConfigureAwait(false))
        {
            throw new BackupException(
                BackupError.Rejected,
                $"keyspace {Shown.Quoted(keyspace.Name)} has smaller revisions than the backup, and the silos refuse to give it new "
                    + "shards. Replacing it would take the locks, leases or membership of running processes, so nothing was written to "
                    + $"it. Stop them and drop the keyspace, or give {work.Words.AllowLowerRevisions}");
        }

        await revisions.ResetAsync(backup, keyspace, closed, cancellationToken).ConfigureAwait(false);
        return await restore.FindNewAsync(keyspace.Name, keyspace, cancellationToken).ConfigureAwait(false);
    }

    private async Task<ExistingKeyspace> CreateAsync(KeyspaceBackup backup, string name, CancellationToken cancellationToken)
    {
        var created = await restore.CreateAsync(backup, name, closed.Id, cancellationToken).ConfigureAwait(false);
        if (created.Keyspace.Restore == closed.Id)
        {
            return created;
        }

        // Somebody else has just created it.
        await closed.CloseAsync(created.Keyspace, cancellationToken).ConfigureAwait(false);
        return await restore.ExamineAsync(created.Keyspace, wasClosed: false, cancellationToken).ConfigureAwait(false);
    }

    private async Task<RestoredKeyspace> RestoreAsync(
        KeyspaceBackup backup, string name, ExistingKeyspace? found, GrainHolds holds, string rest, CancellationToken cancellationToken)
    {
        var into = found ?? await CreateAsync(backup, name, cancellationToken).ConfigureAwait(false);

        // It may have been closed long ago, while other keyspaces were written.
        await closed.RequireOwnAsync(into.Keyspace, cancellationToken).ConfigureAwait(false);

        // If the restore goes on, its first run has seen to the revisions.
        if (!options.AllowLowerRevisions && (options.Overwrite || !into.HasKeys))
        {
            into = await RaiseRevisionsAsync(backup, into, holds.HasAny(name), cancellationToken).ConfigureAwait(false);
        }

        var (isCreated, wasUsed) = (found is null or { Checkpoint.IsCreated: true }, found is { Checkpoint: null });
        into = into with { Checkpoint = into.Checkpoint is { } own && !wasUsed ? own with { IsCreated = isCreated } : null };
        try
        {
            // An application may have kept running since its keyspace was dropped.
            foreach (var application in found is null && name == backup.Settings.Name ? applications[name] : [])
            {
                await holds.HoldAsync(into.Keyspace, application, HeldGrains.All, staysOpen: false, cancellationToken)
                    .ConfigureAwait(false);
            }

            var restored = await closed
                .WriteWhileOwnAsync(into.Keyspace, stop => restore.RunAsync(backup, into, closed, stop), cancellationToken)
                .ConfigureAwait(false);
            await (isCreated
                ? restore.LimitAsync(backup, name, cancellationToken)
                : new RestoredSettings(work.Client, progress).ApplyAsync(backup.Settings, new(into.Keyspace, wasUsed), cancellationToken))
                .ConfigureAwait(false);
            await closed.OpenAsync(into.Keyspace, cancellationToken).ConfigureAwait(false);
            checkpoints.Save(into.Keyspace, into.Checkpoint is null ? null : new(isCreated, IsDone: true, backup.Parts.Count));
            done.Add(into.Keyspace);
            return restored;
        }
        catch (OperationCanceledException exception)
        {
            throw new InterruptedException(Describe("interrupted", isRefused: false), exception, cancellationToken);
        }
        catch (BackupException exception) when (exception.IsOfEndedRestore)
        {
            throw new BackupException(exception.Error, $"{exception.Message}. To restore this backup after all, {rest}", exception);
        }
        catch (Exception exception) when (exception is BackupException or BackupDamagedException)
        {
            var error = (exception as BackupException)?.Error ?? BackupError.Damaged;
            throw new BackupException(error, Describe(exception.Message, error == BackupError.Rejected), exception);
        }

        string Describe(string cause, bool isRefused) =>
            $"keyspace {Shown.Quoted(name)} is not restored: {cause}. {DescribeState()}. To continue, "
            + (!isRefused && !options.Overwrite && checkpoints.Read(into.Keyspace) is not null
                ? $"rerun the {work.Words.Call}. If it would choose another backup by then, add {work.Words.BackupId} {manifest.Id}"
                : rest + (isCreated && backup.HasLimits ? ". Then set the limits of sizes with 'multidc keyspace alter'" : ""));

        string DescribeState() => closed.StaysClosed(name)
            ? $"It stays closed to clients, unless you give the restore up with 'multidc keyspace alter {name} --end-restore'"
            : "It is unchanged";
    }

    private string DescribeRest(int from) => DescribeOverwrite(chosen.Skip(from).Select(static one => one.Keyspace.Settings.Name));

    // Without the id, it could be a newer backup, which has only a part of the keys. With the keyspaces that are restored already, it would
    // delete what was written to them since.
    private string DescribeOverwrite(IEnumerable<string> keyspaces) =>
        work.Words.RestoreRest(manifest.Id) + (chosen.Count == 1 ? "" : $", and only these keyspaces: {work.Words.Listed(keyspaces)}");
}
