using System.Collections.Concurrent;
using MultiDc.Backup.Undelete;
using MultiDc.Client;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>Calls a <see cref="BackupRepository"/> with one client, and keeps what the last call reported, even if it failed.</summary>
internal sealed class TestBackups(IMultiDcClient client, TimeProvider? time = null) : TemporaryBackupFolder
{
    private readonly ConcurrentQueue<string> notices = new();

    public BackupRepository Repository => new(Path, time);

    /// <summary>Null: restores keep no checkpoints.</summary>
    public string? CheckpointFolder { get; set; }

    /// <summary>The notices of the last call, each on its own line.</summary>
    public string Notices => string.Concat(notices.Select(static notice => $"{notice}\n"));

    /// <summary>The keyspaces that the last call restored.</summary>
    public List<RestoredKeyspace> Restored { get; } = [];

    public static async Task<BackupException> FailsAsync(BackupError expected, Task call)
    {
        var failure = await Assert.ThrowsAsync<BackupException>(() => call);
        Assert.True(failure.Error == expected, $"{failure.Error} instead of {expected}: {failure.Message}");
        return failure;
    }

    public Task<CreatedBackup> CreateAsync(BackupOptions? options = null)
    {
        notices.Clear();
        return Repository.CreateAsync(client, (options ?? new()) with { OnNotice = notices.Enqueue });
    }

    public Task<RestoredBackup> RestoreAsync(RestoreOptions? options = null) => Repository.RestoreAsync(client, Observe(options));

    public Task<RestoredBackup> RestoreRightsAsync() => Repository.RestoreRightsAsync(client, Observe(null));

    /// <summary>Also requires that the result has no doubtful keys and no incomplete states.</summary>
    public async Task<MissingKeysResult> RestoreMissingAsync(MissingKeysRequest? request = null, RestoreOptions? options = null)
    {
        var result = await TryRestoreMissingAsync(request, options);
        Assert.Equal((0, 0), (result.Doubtful, result.Incomplete));
        return result;
    }

    public Task<MissingKeysResult> TryRestoreMissingAsync(MissingKeysRequest? request = null, RestoreOptions? options = null) =>
        Repository.RestoreMissingAsync(client, Observe(options), request ?? new([], DryRun: null), CancellationToken.None);

    public Task<GrainRollbackResult> RollBackAsync(GrainRollbackRequest request, RestoreOptions? options = null) =>
        Repository.RollBackGrainAsync(client, Observe(options), request, CancellationToken.None);

    private RestoreOptions Observe(RestoreOptions? options)
    {
        notices.Clear();
        Restored.Clear();
        return (options ?? new()) with { CheckpointFolder = CheckpointFolder, OnNotice = notices.Enqueue, OnRestored = Restored.Add };
    }
}
