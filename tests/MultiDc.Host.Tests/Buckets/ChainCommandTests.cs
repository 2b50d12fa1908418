using System.Text.RegularExpressions;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Backup.Tests.Buckets;
using MultiDc.Host.Tests.Backups;

namespace MultiDc.Host.Tests.Buckets;

/// <summary>Runs the backup commands on chains that a silo's writer has produced under unusual conditions.</summary>
public sealed partial class ChainCommandTests : IAsyncLifetime, IDisposable
{
    private readonly BusySystem system = new(TimeProvider.System);
    private readonly ChainBench.ShiftedClock commandClock = new();
    private readonly BackupRun run;

    public ChainCommandTests() => run = new(system, commandClock);

    private ChainBench Bench { get; } = new();

    public async Task InitializeAsync()
    {
        Bench.UseKeys();
        await system.CreateKeyspaceAsync("shop", 1);
        system.Put("shop", "key", "first");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => run.Dispose();

    [Fact]
    public async Task A_gap_does_not_select_another_system_that_shares_the_address()
    {
        var staging = new BusySystem(TimeProvider.System);
        await staging.CreateKeyspaceAsync("shop", 1);
        foreach (var minutesAgo in new[] { 10, 5 })
        {
            Bench.Clock.Shift = TimeSpan.FromMinutes(-minutesAgo);
            Bench.ClusterId = "staging";
            await Bench.BackUpAsync(staging);
            system.Put("shop", "key", "real");
            system.ForgetChanges();
            Bench.ClusterId = "prod";
            await Bench.BackUpAsync(system);
        }

        Bench.CopyTo(run.Path);
        var refused = await run.RunAsync("restore", "-k", "shop", "--overwrite", "--at", "7 minutes ago");
        Assert.Equal(2, refused.ExitCode);
        Assert.Equal("real", system.StateOf("shop")["key"]);
        Assert.Contains("ClusterId 'prod'", refused.Error, StringComparison.Ordinal);
        Assert.Contains("ClusterId 'staging'", await run.DoAsync("list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_repeated_rollback_does_not_move_on_to_the_restore_point_with_the_damage()
    {
        await Bench.BackUpAsync(system);
        system.Put("shop", "key", "damaged");
        Bench.CopyTo(run.Path);
        var client = InterceptedClient.Around(system);
        client.OnBatch = static (_, _) => throw new IOException("cut");
        using var interrupted = new BackupRun(client.Proxy, commandClock) { Address = run.Path };
        string[] rollback = ["-k", "shop", "--overwrite", "--at", "now"];
        Assert.Equal(70, (await interrupted.RunAsync("restore", rollback)).ExitCode);

        // The silos cannot back up a closed keyspace, so this stands for a point from before the first run.
        var closed = (await system.ListKeyspacesAsync())!.Single().Restore;
        await system.AlterKeyspaceAsync("shop", new() { EndsRestore = true });
        Bench.Clock.Shift = commandClock.Shift = TimeSpan.FromSeconds(30);
        await Bench.BackUpAsync(system);
        Bench.CopyTo(run.Path);
        await system.AlterKeyspaceAsync("shop", new() { Restore = closed });

        var (exitCode, _, error) = await run.RunAsync("restore", rollback);

        Assert.Equal(3, exitCode);
        await run.DoAsync("restore", [.. rollback, "--backup", AdvisedBackup().Match(error).Groups[1].Value]);
        Assert.Equal("first", system.StateOf("shop")["key"]);
    }

    [Fact]
    public async Task A_restore_prints_only_the_time_that_selects_its_point()
    {
        await Bench.BackUpAsync(system);
        Bench.CopyTo(run.Path);

        var time = Assert.Single(PrintedTime().Matches(await run.DoAsync("restore", "--as", "copy"))).Value;

        Assert.Contains($"taking its restore point of {time}", await run.DoAsync("verify", "--at", time), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public async Task Forget_keeps_a_keyspace_that_exists_even_if_the_silos_have_stopped(int days)
    {
        await Bench.BackUpAsync(system);
        Bench.CopyTo(run.Path);
        commandClock.Shift = TimeSpan.FromDays(days);
        Assert.Equal(2, (await run.RunAsync("forget", "-k", "shop", "--yes")).ExitCode);
        await run.DoAsync("verify");
        Assert.Contains("1 chain deleted", await run.DoAsync("forget", "-k", "shop", "--yes", "--force"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Forget_keeps_the_chain_that_is_still_written_and_deletes_nothing_when_repeated()
    {
        await system.CreateKeyspaceAsync("other", 1);
        await Bench.BackUpAsync(system);
        await system.DropKeyspaceAsync("shop");
        await system.CreateKeyspaceAsync("shop", 1);
        await Bench.BackUpAsync(system);
        Bench.CopyTo(run.Path);

        // After 'keyspace restore', the chain that began last is the one that has fallen silent.
        var chains = await Bench.ListAsync();
        var dead = Directory.GetFiles(Path.Combine(run.Path, chains[1].Name.Log));
        Array.ForEach(dead, static file => File.SetLastWriteTimeUtc(file, DateTime.UtcNow.AddHours(-1)));
        await run.DoAsync("forget", "-k", "shop", "--yes");
        Assert.DoesNotContain(dead, File.Exists);
        Assert.Equal(2, (await run.RunAsync("forget", "-k", "shop", "--yes")).ExitCode);
        Assert.Equal(2, (await run.RunAsync("forget", "--system", chains[0].Name.System, "--yes")).ExitCode);
        await run.DoAsync("restore", "-k", "shop", "--as", "copy");
        Assert.Equal("first", system.StateOf("copy")["key"]);
    }

    [Theory]
    [InlineData("verify", "")]
    [InlineData("verify", "-point")]
    [InlineData("restore", "")]
    public async Task A_keyspace_whose_backups_are_missing_is_damage(string verb, string lostSuffix)
    {
        await system.CreateKeyspaceAsync("orders", 1);
        await Bench.BackUpAsync(system);
        Bench.CopyTo(run.Path);
        var lost = Directory.GetFiles(Path.Combine(run.Path, "chains", "orders"), $"*{lostSuffix}", SearchOption.AllDirectories);
        Array.ForEach(lost, File.Delete);
        var ended = await run.RunAsync(verb);
        Assert.Equal(7, ended.ExitCode);
        Assert.Contains("'orders' has no restore point", ended.Error, StringComparison.Ordinal);
        await run.DoAsync("restore", "-k", "shop", "--as", "copy");
    }

    [Fact]
    public async Task A_backup_without_a_key_must_be_asked_for_and_its_restore_uses_the_work_folder()
    {
        using var files = new TemporaryFolder();
        using var plain = new BackupRun(system) { Address = $"file://{Directory.CreateDirectory(files.File("address")).FullName}" };
        Assert.Equal(2, (await plain.RunAsync("create")).ExitCode);
        await plain.DoAsync("create", "--encryption", "none");

        await plain.DoAsync("restore", "--as", "copy", "--at", "now", "--work-folder", files.File("work"));

        Assert.Equal("first", system.StateOf("copy")["key"]);
        Assert.Empty(Directory.GetFileSystemEntries(files.File("work")));
    }

    [Fact]
    public async Task Restoring_permissions_succeeds_if_the_system_had_none()
    {
        await Bench.BackUpAsync(system);
        Bench.CopyTo(run.Path);
        Assert.Contains("0 roles of users restored", await run.DoAsync("restore", "--only-rights"), StringComparison.Ordinal);
    }

    [GeneratedRegex(@"rerun the command with --backup (\S+Z)")]
    private static partial Regex AdvisedBackup();

    [GeneratedRegex("[0-9-]{10} [0-9:.]+ UTC")]
    private static partial Regex PrintedTime();
}
