using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Finds out what belongs into a backup, and has it made.</summary>
/// <param name="work">What all keyspaces share.</param>
/// <param name="names">The keyspaces. Null: all.</param>
/// <param name="assumedClusterId">The name of the system, if its silos do not tell it.</param>
internal sealed class CreateRun(BackupWork work, IReadOnlyCollection<string>? names, string assumedClusterId)
{
    public async Task<CreatedBackup> RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await CreateAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException exception) when (cancellationToken.IsCancellationRequested)
        {
            throw new InterruptedException($"interrupted. {work.Words.GoesOn}", exception, cancellationToken);
        }
        catch (BackupException exception) when (exception.Error == BackupError.Unavailable)
        {
            throw new BackupException(BackupError.Unavailable, $"{exception.Message}. {work.Words.GoesOn}", exception);
        }
        catch (BackupDamagedException exception)
        {
            throw new BackupException(
                BackupError.Damaged, $"{exception.Message}. The same {work.Words.Call} reads what is damaged again", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new BackupException(BackupError.FolderUnusable, $"{exception.Message}. {work.Words.GoesOn}", exception);
        }
    }

    private async Task<CreatedBackup> CreateAsync(CancellationToken cancellationToken)
    {
        using var opened = work.Folder.Open();
        var ring = await work.Client.GetRingAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its ring");
        var chosen = await ChooseAsync(work, names, cancellationToken).ConfigureAwait(false);
        RequireNoRestore(work, chosen);
        var clusterId = await FindClusterIdAsync(work, assumedClusterId, cancellationToken).ConfigureAwait(false);
        var creation = new BackupCreation(work, clusterId, ring.Version)
        {
            Roles = await new BackupRights(work).ReadAsync(names, cancellationToken).ConfigureAwait(false),
            Identity = SystemFacts.IdentityOf(ring),
        };
        var begunAt = work.Time.GetTimestamp();
        var (manifest, addedBytes) = await creation.RunAsync(chosen, cancellationToken).ConfigureAwait(false);
        var created = new CreatedBackup(manifest.ToInfo(), addedBytes, work.Time.GetElapsedTime(begunAt), work.Progress.Notices);
        if (names is null)
        {
            await TellNewOnesAsync(created.Backup, cancellationToken).ConfigureAwait(false);
        }

        return created;
    }

    public static async Task<IReadOnlyList<KeyspaceDescriptor>> ChooseAsync(
        SystemWork work, IReadOnlyCollection<string>? names, CancellationToken cancellationToken)
    {
        var known = await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false)
            ?? throw new BackupException(BackupError.Unavailable, "no datacenter returned its keyspaces");
        return names?.FirstOrDefault(name => known.All(keyspace => keyspace.Name != name)) is { } missing
            ? throw new BackupException(BackupError.Rejected, $"there is no keyspace {Shown.Quoted(missing)}")
            : names is not null ? [.. known.Where(keyspace => names.Contains(keyspace.Name))]
            : known.Count > 0 ? known
            : throw new BackupException(BackupError.Rejected, "there are no keyspaces");
    }

    /// <summary>Reads of a closed keyspace would be repeated for minutes before they fail.</summary>
    /// <exception cref="BackupException">A keyspace is being restored.</exception>
    public static void RequireNoRestore(SystemWork work, IEnumerable<KeyspaceDescriptor> keyspaces)
    {
        if (keyspaces.FirstOrDefault(static one => one.IsRestoring) is { } closed)
        {
            throw new BackupException(
                BackupError.Unavailable,
                $"keyspace {Shown.Quoted(closed.Name)} is being restored, so it cannot be backed up. Let that restore finish, or choose "
                    + $"the other keyspaces with {work.Words.Keyspaces}");
        }
    }

    // The name in the options of the client need not be that of the system.
    public static async Task<string> FindClusterIdAsync(SystemWork work, string assumedClusterId, CancellationToken cancellationToken) =>
        (await SystemFacts.FindAsync(work, assumedClusterId, cancellationToken).ConfigureAwait(false)).ClusterId;

    private async Task TellNewOnesAsync(BackupInfo backup, CancellationToken cancellationToken)
    {
        // The backup is complete. So it does not matter if the system does not answer now.
        var present = await work.Client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false) ?? [];
        foreach (var name in present.Select(static one => one.Name).Except(backup.Keyspaces))
        {
            work.Progress.Notice($"{name}: it was created meanwhile, so the backup does not include it. The next one will have it");
        }
    }
}
