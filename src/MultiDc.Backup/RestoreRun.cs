namespace MultiDc.Backup;

/// <summary>Checks a backup, and restores its keyspaces one after the other, then its users.</summary>
internal sealed class RestoreRun(BackupWork work, BackupManifest manifest, RestoreOptions options)
{
    private readonly BackupRestore restore = new(work) { MayLowerRevisions = options.AllowLowerRevisions };
    private readonly Reporter progress = work.Progress;

    /// <exception cref="BackupException">A keyspace is not restored. Those before it are.</exception>
    public async Task<IReadOnlyList<RestoredKeyspace>> RunAsync(
        IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen, CancellationToken cancellationToken)
    {
        foreach (var (_, newName) in chosen)
        {
            await restore.FindAsync(newName, options.Overwrite, cancellationToken).ConfigureAwait(false);
        }

        BackupCheck.Require(work.Folder, manifest.Id, chosen.Select(static one => one.Keyspace), progress, cancellationToken);

        // Nobody knows up to which moment salvaged stores have all writes.
        progress.Notice($"Restoring backup {manifest.Id}"
            + (manifest.From == DateTimeOffset.UnixEpoch ? "" : $", with all writes before {BackupManifest.Precisely(manifest.From)}"));
        var isNewSystem = chosen.Count == manifest.Keyspaces.Count && chosen.All(static one => one.NewName == one.Keyspace.Settings.Name);
        var restored = new List<RestoredKeyspace>();
        for (var i = 0; i < chosen.Count; i++)
        {
            // Others may have created it or written to it since the first look, because a backup takes long to read.
            var found = await restore.FindAsync(chosen[i].NewName, options.Overwrite, cancellationToken).ConfigureAwait(false);
            isNewSystem &= found is not { HasKeys: true };
            restored.Add(await RestoreAsync(chosen[i].Keyspace, chosen[i].NewName, found, DescribeRest(chosen, i), cancellationToken)
                .ConfigureAwait(false));
            options.OnRestored?.Invoke(restored[^1]);
        }

        await new BackupRights(work).RestoreIfNewAsync(manifest, isNewSystem, cancellationToken).ConfigureAwait(false);
        return restored;
    }

    private async Task<RestoredKeyspace> RestoreAsync(
        KeyspaceBackup backup, string name, ExistingKeyspace? found, string rest, CancellationToken cancellationToken)
    {
        var into = found ?? await restore.CreateAsync(backup, name, options.Overwrite, cancellationToken).ConfigureAwait(false);
        if (!restore.MayLowerRevisions
            && await new RestoredRevisions(work).RaiseAsync(backup, into.Keyspace, cancellationToken).ConfigureAwait(false))
        {
            // Registers are listed by their group, and this client may not know the new one yet.
            into = into with
            {
                HasKeys = !into.Keyspace.HasRegisters
                    && await restore.HasKeysAsync(into.Keyspace, options.Overwrite, cancellationToken).ConfigureAwait(false),
            };
        }

        try
        {
            var restored = await restore.RunAsync(backup, into.Keyspace, into.HasKeys, cancellationToken).ConfigureAwait(false);
            await (found is null
                ? restore.LimitAsync(backup, name, cancellationToken)
                : new RestoredSettings(work.Client, progress).ApplyAsync(backup.Settings, found, cancellationToken)).ConfigureAwait(false);
            return restored;
        }
        catch (OperationCanceledException exception)
        {
            throw new InterruptedException(Describe("interrupted"), exception, cancellationToken);
        }
        catch (Exception exception) when (exception is BackupException or BackupDamagedException)
        {
            throw new BackupException((exception as BackupException)?.Error ?? BackupError.Damaged, Describe(exception.Message), exception);
        }

        string Describe(string cause) =>
            $"keyspace {Shown.Quoted(name)} is not restored: {cause}. What was written stays. To go on, {rest}"
            + (found is null && backup.HasLimits ? ". It does not set the limits of sizes: do that with 'multidc keyspace alter'" : "");
    }

    // Without the id, it could be a newer backup, which has only a part of the keys. With the keyspaces that are restored already, it would
    // delete what was written to them since.
    private string DescribeRest(IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen, int from) =>
        work.Words.RestoreRest(manifest.Id) + (chosen.Count == 1 ? "" : ", and only these keyspaces: "
            + work.Words.Listed(chosen.Skip(from).Select(static one => one.Keyspace.Settings.Name)));
}
