using MultiDc.Backup.Undelete;
using MultiDc.Client;

namespace MultiDc.Backup;

/// <summary>
/// A folder with the backups of one system: the same as that of <c>multidc backup</c>. Backups in it share what has not changed. All
/// methods throw <see cref="BackupException"/> if they cannot do their work.
/// </summary>
public sealed class BackupRepository
{
    private readonly BackupFolder folder;
    private readonly TimeProvider time;

    /// <summary>Neither creates nor reads the folder yet.</summary>
    /// <param name="path">The folder.</param>
    /// <param name="time">The clock. Null: that of the system.</param>
    public BackupRepository(string path, TimeProvider? time = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        (folder, this.time) = (new(path), time ?? TimeProvider.System);
    }

    /// <summary>The folder.</summary>
    public string Path => folder.Path;

    internal CallerWords Words { get; init; } = new();

    /// <summary>The name of the system, if its silos do not tell it.</summary>
    internal string AssumedClusterId { get; init; } = new MultiDcClientOptions().ClusterId;

    /// <summary>The ids of all complete backups, oldest first.</summary>
    public IReadOnlyList<string> ListIds()
    {
        try
        {
            return folder.List();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new BackupException(BackupError.FolderUnusable, $"the folder {Path} cannot be read: {exception.Message}", exception);
        }
    }

    /// <summary>Describes a backup, without reading its keys.</summary>
    /// <param name="id">The backup. Null: the newest.</param>
    public BackupInfo GetInfo(string? id = null) => Read(id).ToInfo();

    /// <summary>
    /// Backs up keyspaces while they are used. The folder must be missing, empty or one with backups. After a failure, a cancellation or
    /// the end of the process, the same call goes on from where it was.
    /// </summary>
    /// <param name="client">The system.</param>
    /// <param name="options">Null: all keyspaces, as fast as possible.</param>
    /// <param name="cancellationToken">Interrupts the backup.</param>
    public Task<CreatedBackup> CreateAsync(
        IMultiDcClient client, BackupOptions? options = null, CancellationToken cancellationToken = default)
    {
        var run = new CreateRun(WorkOf(client, options ?? new()), options?.Keyspaces, AssumedClusterId);
        return Task.Run(() => run.RunAsync(cancellationToken), CancellationToken.None);
    }

    /// <summary>Reads every byte of a backup. If it is damaged, <see cref="BackupException.Damage"/> tells where.</summary>
    /// <param name="id">The backup. Null: the newest.</param>
    /// <param name="progress">Is told how far the check is.</param>
    /// <param name="cancellationToken">Ends the check.</param>
    public Task<BackupInfo> VerifyAsync(
        string? id = null, IProgress<BackupProgress>? progress = null, CancellationToken cancellationToken = default) => Task.Run(
        () =>
        {
            var manifest = Read(id);
            BackupCheck.Require(folder, manifest.Id, manifest.Keyspaces, new(progress, null, time), cancellationToken);
            return manifest.ToInfo();
        },
        cancellationToken);

    /// <summary>
    /// Checks a backup, and then writes its keyspaces to a running system. Those that do not exist are created with their settings. Other
    /// clients get <see cref="RejectionReason.NotReady"/> until a keyspace is whole, and the calls of global grains wait. After a failure
    /// or a cancellation, the message of the exception says how to go on.
    /// </summary>
    /// <param name="client">The system.</param>
    /// <param name="options">Null: all of the newest backup, if none of its keyspaces has keys in the system.</param>
    /// <param name="cancellationToken">Interrupts the restore. A keyspace that it has begun to write stays closed.</param>
    public Task<RestoredBackup> RestoreAsync(
        IMultiDcClient client, RestoreOptions? options = null, CancellationToken cancellationToken = default)
    {
        var wanted = options ?? new();
        var work = WorkOf(client, wanted);
        return Task.Run(
            async () =>
            {
                var (manifest, chosen) = Choose(wanted);
                await CheckSystemAsync(work, wanted, manifest, cancellationToken).ConfigureAwait(false);
                var mustNameSystem = await CheckOriginAsync(work, wanted, manifest, wanted.Overwrite ? chosen : [], cancellationToken)
                    .ConfigureAwait(false);
                var restored = await new RestoreRun(work, manifest, wanted, chosen, mustNameSystem).RunAsync(cancellationToken)
                    .ConfigureAwait(false);
                return new RestoredBackup(manifest.ToInfo(), restored, work.Progress.Notices);
            },
            CancellationToken.None);
    }

    /// <summary>Restores no keys, but adds the roles of users that a backup has and the system lacks.</summary>
    /// <param name="client">The system.</param>
    /// <param name="options">Without keyspaces and a new name. Null: the newest backup.</param>
    /// <param name="cancellationToken">Interrupts the call. The roles that were added stay.</param>
    public async Task<RestoredBackup> RestoreRightsAsync(
        IMultiDcClient client, RestoreOptions? options = null, CancellationToken cancellationToken = default)
    {
        if (options is { Keyspaces: not null } or { NewName: not null })
        {
            throw new ArgumentException("Roles are restored for all keyspaces, under their names in the backup.", nameof(options));
        }

        var (work, manifest) = (WorkOf(client, options ?? new()), Read(options?.BackupId));
        await CheckSystemAsync(work, options ?? new(), manifest, cancellationToken).ConfigureAwait(false);
        var target = await SystemFacts.FindAsync(work, AssumedClusterId, cancellationToken).ConfigureAwait(false);
        var rights = new BackupRights(work);
        await RestoreOrigin.RequireAsync(work, manifest, options?.FromSystem, target, ChangesLiveRightsAsync, cancellationToken)
            .ConfigureAwait(false);
        await rights.RestoreAsync(manifest, cancellationToken).ConfigureAwait(false);
        return new(manifest.ToInfo(), [], work.Progress.Notices);

        // A system that replaces a lost one has its name, and no roles yet.
        async Task<bool> ChangesLiveRightsAsync() =>
            target.ClusterId != manifest.ClusterId || !await rights.HasNoRolesAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Restores only the keys that a live keyspace lacks.</summary>
    internal Task<MissingKeysResult> RestoreMissingAsync(
        IMultiDcClient client, RestoreOptions options, MissingKeysRequest request, CancellationToken cancellationToken) => Task.Run(
        async () =>
        {
            var (manifest, chosen) = Choose(options);
            var work = WorkOf(client, options);
            await CheckOriginAsync(work, options, manifest, request.DryRun is null ? chosen : [], cancellationToken).ConfigureAwait(false);
            return await new MissingKeysRun(work, manifest, request).RunAsync(chosen, cancellationToken).ConfigureAwait(false);
        },
        CancellationToken.None);

    /// <summary>The key types of an application's grain classes.</summary>
    internal Task<GrainKeyTypes> ReadKeyTypesAsync(
        IMultiDcClient client, RestoreOptions options, string application, CancellationToken cancellationToken)
    {
        var (manifest, chosen) = Choose(options);
        return RecordedKeyTypes.ReadAsync(WorkOf(client, options), manifest, chosen, application, cancellationToken);
    }

    /// <summary>Returns one grain to its state in a backup.</summary>
    internal Task<GrainRollbackResult> RollBackGrainAsync(
        IMultiDcClient client, RestoreOptions options, GrainRollbackRequest request, CancellationToken cancellationToken) => Task.Run(
        async () =>
        {
            var (manifest, chosen) = Choose(options);
            var work = WorkOf(client, options);
            await CheckOriginAsync(work, options, manifest, request.IsDryRun ? [] : chosen, cancellationToken).ConfigureAwait(false);
            return await new GrainRollback(work, manifest, request).RunAsync(chosen, cancellationToken).ConfigureAwait(false);
        },
        CancellationToken.None);

    /// <summary>For a caller that has used <see cref="Choose"/>, and then restores that backup by its id.</summary>
    internal Task CheckSystemAsync(
        IMultiDcClient client, RestoreOptions options, BackupManifest chosen, CancellationToken cancellationToken) =>
        CheckSystemAsync(WorkOf(client, options), options, chosen, cancellationToken);

    /// <summary>The backup and the keyspaces that the options mean.</summary>
    internal (BackupManifest Manifest, IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> Chosen) Choose(RestoreOptions options)
    {
        var (manifest, names) = (Read(options.BackupId), options.Keyspaces);
        if (names?.FirstOrDefault(name => manifest.Keyspaces.All(keyspace => keyspace.Settings.Name != name)) is { } missing)
        {
            throw new BackupException(
                BackupError.InvalidArgument,
                $"backup {manifest.Id} has no keyspace {Shown.Quoted(missing)}, but "
                    + string.Join(", ", manifest.Keyspaces.Select(static keyspace => Shown.Quoted(keyspace.Settings.Name))));
        }

        var chosen = manifest.Keyspaces.Where(keyspace => names?.Contains(keyspace.Settings.Name) ?? true).ToArray();
        return options.NewName is not null && chosen.Length != 1
            ? throw new BackupException(
                BackupError.InvalidArgument,
                $"{Words.NewName} requires exactly one keyspace, not {chosen.Length}: choose it with {Words.Keyspaces}")
            : (manifest, chosen.Select(keyspace => (keyspace, options.NewName ?? keyspace.Settings.Name)).ToArray());
    }

    private async Task CheckSystemAsync(BackupWork work, RestoreOptions options, BackupManifest chosen, CancellationToken cancellationToken)
    {
        if (options.BackupId is null)
        {
            await SharedFolderCheck.RequireAsync(work, chosen, AssumedClusterId, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<bool> CheckOriginAsync(
        BackupWork work, RestoreOptions options, BackupManifest backup, IReadOnlyList<(KeyspaceBackup Keyspace, string NewName)> changed,
        CancellationToken cancellationToken)
    {
        var target = await SystemFacts.FindAsync(work, AssumedClusterId, cancellationToken).ConfigureAwait(false);
        var names = changed.Select(static one => one.NewName);
        return await RestoreOrigin.RequireAsync(
                work, backup, options.FromSystem, target, () => LiveKeys.AnyAsync(work, names, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
    }

    private BackupManifest Read(string? id)
    {
        var known = ListIds();
        var chosen = id ?? (known.Count > 0 ? known[^1]
            : throw new BackupException(BackupError.FolderUnusable, $"{Path} has no complete backup"));
        if (!known.Contains(chosen))
        {
            throw new BackupException(
                BackupError.InvalidArgument, $"{Path} has no backup {Shown.Quoted(chosen)}. {Words.Lists} those that it has");
        }

        try
        {
            return BackupManifest.Read(folder, chosen);
        }
        catch (BackupDamagedException exception)
        {
            throw new BackupException(BackupError.Damaged, exception.Message, exception);
        }
    }

    private BackupWork WorkOf(IMultiDcClient client, BackupOptions options)
    {
        ArgumentNullException.ThrowIfNull(client);
        return new(
            client, folder, options.RequestTimeout, new(options.MaxBytesPerSecond, time), new(options.Progress, options.OnNotice, time),
            time, Words);
    }
}
