using MultiDc.Backup.Conflicts;
using MultiDc.Ring;

namespace MultiDc.Backup.Undelete;

/// <summary>Checks a backup, chooses the keyspace, and restores its missing keys. It changes neither settings nor permissions.</summary>
internal sealed class MissingKeysRun(BackupWork work, BackupManifest manifest, MissingKeysRequest request)
{
    /// <exception cref="BackupException">The keyspace is ambiguous or absent, the backup is damaged, or a request failed.</exception>
    public async Task<MissingKeysResult> RunAsync(
        IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen, CancellationToken cancellationToken)
    {
        var needed = chosen.Select(one => one.Keyspace with { Parts = [.. request.PartsOf(one.Keyspace)] });
        BackupCheck.Require(work.Folder, manifest.Id, needed, work.Progress, cancellationToken);
        var (backup, name) = Choose(chosen);
        var keyspace = await FindAsync(name, cancellationToken).ConfigureAwait(false) ?? throw new BackupException(
            BackupError.Rejected, $"there is no keyspace {Shown.Quoted(name)}. If it was dropped, restore the whole keyspace instead");
        try
        {
            var keys = request.Read(work.Folder, backup).SelectMany(static entries => entries).Select(static entry => entry.Key);
            await using var changes =
                await ClientChanges.FollowAsync(work, keyspace, request.Prefix, keys, cancellationToken).ConfigureAwait(false);
            var restore = new MissingKeysRestore(work, backup, keyspace, request, changes, new(work, manifest, backup, keyspace, request));
            var result = await restore.RunAsync(cancellationToken).ConfigureAwait(false);
            return (await FindAsync(name, cancellationToken).ConfigureAwait(false))?.Origin == keyspace.Origin
                ? result
                : throw BackupProblem.Of(name, RejectionReason.UnknownKeyspace, "it was dropped meanwhile");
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
            $"{cause}. No existing key was changed. To continue, rerun the {work.Words.Call} with the same backup or restore point";
    }

    private (KeyspaceBackup Keyspace, string NewName) Choose(IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> chosen)
    {
        var matching = chosen.Where(one => request.Read(work.Folder, one.Keyspace).Any()).ToArray();
        return matching switch
        {
            [var only] => only,
            [] => throw new BackupException(
                BackupError.Rejected,
                $"backup {manifest.Id} has no keys with the prefix {Shown.Quoted(request.Prefix)}, so nothing was restored. Check the "
                    + "prefix and the keyspace, or choose a backup or time from before the delete"),
            _ => throw new BackupException(
                BackupError.InvalidArgument,
                $"several keyspaces have keys with the prefix {Shown.Quoted(request.Prefix)}: "
                    + $"{string.Join(", ", matching.Select(static one => one.NewName))}. Choose one with {work.Words.Keyspaces}"),
        };
    }

    private async Task<KeyspaceDescriptor?> FindAsync(string name, CancellationToken cancellationToken)
    {
        var keyspaces = await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");
        return keyspaces.FirstOrDefault(keyspace => keyspace.Name == name);
    }
}
