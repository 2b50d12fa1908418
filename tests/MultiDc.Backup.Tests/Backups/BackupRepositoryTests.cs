using Microsoft.Extensions.Time.Testing;
using MultiDc.Ring;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>Progress, cancellation, errors and options, as a program sees them.</summary>
public sealed class BackupRepositoryTests : IAsyncLifetime
{
    private readonly TemporaryFolder folder = new();
    private readonly BusySystem system = new(TimeProvider.System);
    private readonly BackupRepository backups;

    // The clock stands still, so only a new step or keyspace causes a report.
    public BackupRepositoryTests() => backups = new(Path.Combine(folder.Path, "backups"), new FakeTimeProvider());

    public async Task InitializeAsync()
    {
        await system.CreateKeyspaceAsync(new KeyspaceDescriptor("orders", 2, default));
        system.Put("orders", "a", "1");
        system.Put("orders", "b", "2");
    }

    public Task DisposeAsync()
    {
        folder.Dispose();
        return Task.CompletedTask;
    }

    [Fact]
    public async Task Each_step_is_reported_and_the_results_count_the_keys()
    {
        var steps = new List<string>();
        var progress = new AtOnce(one => steps.Add($"{one.Step} {one.Keyspace}"));

        var created = await backups.CreateAsync(system, new() { Progress = progress });
        var restored = await backups.RestoreAsync(system, new() { NewName = "copy", Progress = progress });

        Assert.Equal(["Reading orders", "Completing orders", "Checking orders", "Writing copy"], steps.Distinct());
        Assert.Equal([created.Backup.Id], backups.ListIds());
        Assert.Equal((2, "orders"), (backups.GetInfo().Keys, Assert.Single(created.Backup.Keyspaces)));
        Assert.Equal(new("orders", "copy", Written: 2, Same: 0, Deleted: 0, Expired: 0), Assert.Single(restored.Keyspaces));
    }

    [Fact]
    public async Task A_cancelled_backup_is_not_listed_and_the_next_call_goes_on()
    {
        using var stop = new CancellationTokenSource();
        var options = new BackupOptions { MaxBytesPerSecond = 1, Progress = new AtOnce(_ => stop.Cancel()) };

        var cancelled = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => backups.CreateAsync(system, options, stop.Token));

        Assert.Equal(stop.Token, cancelled.CancellationToken);
        Assert.Empty(backups.ListIds());
        var created = await backups.CreateAsync(system);
        Assert.StartsWith("Resuming the backup", created.Notices[0], StringComparison.Ordinal);
        Assert.Equal(2, created.Backup.Keys);
    }

    [Fact]
    public async Task Errors_have_a_kind_and_name_properties_instead_of_options()
    {
        Assert.Equal(BackupError.FolderUnusable, Assert.Throws<BackupException>(() => backups.GetInfo()).Error);
        await backups.CreateAsync(system);
        Assert.Equal(BackupError.InvalidArgument, Assert.Throws<BackupException>(() => backups.GetInfo("../format")).Error);

        var refused = await Assert.ThrowsAsync<BackupException>(() => backups.RestoreAsync(system));
        Assert.Equal(BackupError.Rejected, refused.Error);
        Assert.Contains("with NewName, or give Overwrite", refused.Message, StringComparison.Ordinal);

        var part = Directory.GetFiles(Path.Combine(backups.Path, "parts"), "*", SearchOption.AllDirectories).Single();
        File.Delete(part);
        var damaged = await Assert.ThrowsAsync<BackupException>(() => backups.VerifyAsync());
        Assert.Equal(BackupError.Damaged, damaged.Error);
        Assert.StartsWith(part, Assert.Single(damaged.Damage), StringComparison.Ordinal);
    }

    // With Overwrite, a list that is empty by mistake must not mean all keyspaces.
    [Fact]
    public void Options_that_cannot_be_meant_are_refused()
    {
        Assert.Throws<ArgumentException>(static () => new RestoreOptions { Keyspaces = [] });
        Assert.Throws<ArgumentOutOfRangeException>(static () => new BackupOptions { MaxBytesPerSecond = 0 });
        Assert.Throws<ArgumentOutOfRangeException>(static () => new BackupOptions { RequestTimeout = Timeout.InfiniteTimeSpan });
    }

    private sealed class AtOnce(Action<BackupProgress> report) : IProgress<BackupProgress>
    {
        public void Report(BackupProgress value) => report(value);
    }
}
