using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Ring;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>The backup has a small keyspace, and then one of several parts. The system has neither.</summary>
public sealed class ResumedRestoreTests : IAsyncLifetime, IDisposable
{
    private readonly FakeTimeProvider time = new(new(2026, 12, 22, 14, 0, 0, TimeSpan.Zero));
    private readonly TemporaryFolder state = new();
    private readonly BusySystem system;
    private readonly InterceptedClient client;
    private readonly TestBackups backups;
    private SortedDictionary<string, string> saved = [];

    public ResumedRestoreTests()
    {
        system = new(time);
        client = InterceptedClient.Around(system);
        backups = new(client.Proxy, time) { CheckpointFolder = state.Path };
    }

    private string[] Checkpoints => Directory.GetFiles(state.Path, "*", SearchOption.AllDirectories);

    public async Task InitializeAsync()
    {
        await system.CreateKeyspaceAsync("carts", 1);
        await system.CreateKeyspaceAsync(new KeyspaceDescriptor("orders", 2, default) { MaxValueBytes = 100_000 });
        system.Put("carts", "cart", "saved");
        system.Put("orders", "brief", "1", system.Grant("orders", "brief", TimeSpan.FromHours(1)));
        for (var i = 10; i < 50; i++)
        {
            system.Put("orders", $"k{i}", new('x', 70_000));
        }

        saved = system.StateOf("orders");
        await backups.CreateAsync();
        await system.DropKeyspaceAsync("carts");
        await system.DropKeyspaceAsync("orders");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        backups.Dispose();
        state.Dispose();
    }

    [Fact]
    public async Task The_same_call_goes_on_behind_its_checkpoint_and_only_once()
    {
        await InterruptAsync();
        system.Put("carts", "cart", "used since");
        system.BeforeKey = static key => Assert.NotEqual("k10", key);

        await backups.RestoreAsync();
        Assert.Contains("orders: going on after ", backups.Notices);
        Assert.Equal(saved, system.StateOf("orders"));
        Assert.Equal("used since", system.StateOf("carts")["cart"]);
        Assert.Equal(100_000, (await system.ListKeyspacesAsync())!.Single(static one => one.Name == "orders").MaxValueBytes);
        Assert.Empty(Checkpoints);
        await FailsAsync(BackupError.Rejected, backups.RestoreAsync());
    }

    [Fact]
    public async Task The_index_marks_that_the_first_run_has_caused_stay()
    {
        await InterruptAsync();
        system.Put("orders", "app/index/by.1/m/{order/1}", "");
        await backups.RestoreAsync();

        Assert.Contains("app/index/by.1/m/{order/1}", system.StateOf("orders").Keys);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("changed")]
    public async Task All_keys_are_compared_for_overwriting(string? value)
    {
        await InterruptAsync();
        system.Put("orders", "k10", value);
        await backups.RestoreAsync(new() { Overwrite = true });
        Assert.Equal(saved, system.StateOf("orders"));
    }

    [Fact]
    public async Task A_restore_that_was_given_up_is_not_resumed_over_the_writes_of_clients()
    {
        await InterruptAsync();
        await system.AlterKeyspaceAsync("orders", new() { EndsRestore = true });
        await system.Keyspace("orders").PutAsync("k48", "paid");

        Assert.Contains("has keys, so nothing was written", (await FailsAsync(BackupError.Rejected, backups.RestoreAsync())).Message);
        Assert.Equal("paid", await system.Keyspace("orders").GetStringAsync("k48"));
    }

    [Fact]
    public async Task A_write_whose_response_was_lost_is_repeated()
    {
        var lost = 0;
        client.OnBatch = async (_, send) => await send() switch
        {
            AppliedBatch { Succeeded: true } when Interlocked.Increment(ref lost) <= 3 => new Unknown("lost"),
            var other => other,
        };
        Assert.Equal(41, (await backups.RestoreAsync()).Keyspaces[^1].Written);
        Assert.Equal(saved, system.StateOf("orders"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_checkpoint_holds_neither_for_a_newer_backup_nor_for_a_new_keyspace(bool isBackupNew)
    {
        await InterruptAsync();
        time.Advance(TimeSpan.FromSeconds(1));
        await (isBackupNew ? backups.CreateAsync(new() { Keyspaces = ["carts"] }) : CreateAgainAsync());
        system.Put("orders", "k10", saved["k10"]);
        var options = isBackupNew ? new RestoreOptions { NewName = "orders", BackupId = backups.Newest.Id } : new();
        Assert.Contains("has keys, so nothing", (await FailsAsync(BackupError.Rejected, backups.RestoreAsync(options))).Message);
    }

    [Fact]
    public async Task The_ring_is_read_until_it_has_the_new_keyspace()
    {
        var lagging = 0;
        system.AfterCreation = _ => lagging = 1;
        client.OnCall = name => name == nameof(IMultiDcClient.ListKeyspacesAsync) && lagging-- > 0
            ? Task.FromResult<IReadOnlyList<KeyspaceDescriptor>?>([])
            : null;
        await InterruptAsync();
        await backups.RestoreAsync();
        Assert.Contains("orders: going on after ", backups.Notices);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_keyspace_that_is_replaced_meanwhile_is_not_restored_and_the_new_one_gets_no_key(bool isAllWritten)
    {
        client.OnBatch = async (_, send) =>
        {
            var written = isAllWritten ? await send() : null;
            await CreateAgainAsync();
            return written ?? await send();
        };
        var failure = await FailsAsync(BackupError.Rejected, backups.RestoreAsync(new() { Keyspaces = ["carts"], NewName = "orders" }));
        Assert.Contains("was dropped", failure.Message);
        Assert.Empty(system.StateOf("orders"));
    }

    [Fact]
    public async Task Reads_wait_through_overload()
    {
        await InterruptAsync();
        var pages = 0;
        client.OnCall = name => name == nameof(IMultiDcClient.ScanPageAsync) && pages++ == 0
            ? Task.FromResult(new ScanPage([], null, new(RejectionReason.Overloaded, "busy")))
            : null;

        // Both shards are read at once, so they share the refusals.
        Enumerable.Repeat(RejectionReason.Overloaded, 10).ToList().ForEach(system.Failures.Enqueue);
        await backups.RestoreAsync();
        Assert.Contains("A read is being repeated", backups.Notices);
        Assert.Equal(saved, system.StateOf("orders"));
    }

    [Fact]
    public async Task A_restore_needs_no_folder_for_checkpoints()
    {
        backups.CheckpointFolder = state.File("file", "no folder");
        await backups.RestoreAsync();
        Assert.Contains("No checkpoint can be kept", backups.Notices);
    }

    [Fact]
    [Trait("Check", "true")]
    public void The_checkpoint_keeps_its_format_and_a_damaged_one_is_none()
    {
        var work = new BackupWork(system, backups.Folder, default, new(null, time), new(null, Assert.Fail, time), time, new());
        var checkpoints = new RestoreCheckpoints(work, state.Path, "restore");
        var keyspace = new KeyspaceDescriptor("orders", 8, default) { FirstIndex = 7 };
        var checkpoint = new RestoreCheckpoint(true, false, 12, 3456, 78);
        checkpoints.Save(keyspace, checkpoint);
        Assert.Equal(checkpoint, checkpoints.Read(keyspace));
        var path = Assert.Single(Checkpoints);
        Assert.Equal(
            File.ReadAllText(Repository.PathOf("tests", "MultiDc.Backup.Tests", "Backups", "restore-checkpoint.txt")),
            $"{Path.GetFileName(path)}\n{File.ReadAllText(path)}");

        var (bytes, random) = (File.ReadAllBytes(path), new Random(1));
        for (var at = 0; at < bytes.Length; at++)
        {
            File.WriteAllBytes(path, bytes[..at]);
            Assert.Null(checkpoints.Read(keyspace));
            File.WriteAllBytes(path, [.. bytes[..at], (byte)(bytes[at] ^ random.Next(1, 8)), .. bytes[(at + 1)..]]);
            Assert.Null(checkpoints.Read(keyspace));
        }
    }

    private async Task CreateAgainAsync()
    {
        await system.DropKeyspaceAsync("orders");
        await system.CreateKeyspaceAsync("orders", 2);
    }

    private async Task InterruptAsync()
    {
        client.OnBatch = static (batch, send) => batch.Then[0].Key.Span.SequenceEqual("k48"u8) ? throw new IOException("cut") : send();
        await RequireInterruptionAsync();
        client.OnBatch = static (_, send) => send();
    }

    private async Task RequireInterruptionAsync() =>
        Assert.Contains("To continue, rerun the call. ", (await FailsAsync(BackupError.Unexpected, backups.RestoreAsync())).Message);
}
