using System.Text;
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
    public async Task The_index_marks_that_the_first_run_has_caused_are_not_taken_for_writes_of_clients()
    {
        await InterruptAsync();
        system.Put("orders", "app/index/by.1/m/{order/1}", "");
        await backups.RestoreAsync();

        Assert.DoesNotContain("app/index/", backups.Notices);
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

    [Theory]
    [InlineData("k10")]
    [InlineData("k48")]
    public async Task A_key_that_was_deleted_during_the_interruption_stays_deleted_and_is_named(string key)
    {
        await InterruptAsync();
        system.Put("orders", key, null);
        await FailsAsync(BackupError.Rejected, backups.RestoreAsync());

        Assert.Equal(saved.Keys.Except([key]), system.StateOf("orders").Keys);
        Assert.Contains($"key '{key}' was deleted during the restore, and stays deleted", backups.Notices);
    }

    [Fact]
    public async Task A_key_that_the_first_run_brought_back_just_before_it_failed_is_named()
    {
        client.OnBatch = async (batch, send) =>
        {
            if (!batch.Then[0].Key.Span.SequenceEqual("k48"u8))
            {
                return await send();
            }

            system.Put("orders", "k48", null);
            await send();
            throw new IOException("cut");
        };
        await RequireInterruptionAsync();
        client.OnBatch = static (_, send) => send();
        await FailsAsync(BackupError.Rejected, backups.RestoreAsync());

        Assert.Contains("key 'k48' was deleted during the restore, which may have brought it back", backups.Notices);
    }

    [Fact]
    public async Task If_the_silos_have_forgotten_the_deletes_the_restore_says_so_and_writes_all_missing_keys()
    {
        await InterruptAsync();
        system.Put("orders", "k10", null);
        system.ForgetChanges();
        await backups.RestoreAsync();
        Assert.Contains("orders: the restore cannot check for all concurrent deletes", backups.Notices);
        Assert.Equal(saved, system.StateOf("orders"));
    }

    [Theory]
    [InlineData("a")]
    [InlineData("k48")]
    [InlineData("z")]
    public async Task A_key_of_somebody_else_stays_and_ends_the_restore(string key)
    {
        await InterruptAsync();
        system.Put("orders", key, "theirs");
        var failure = await FailsAsync(BackupError.Rejected, backups.RestoreAsync());

        Assert.Equal("theirs", system.StateOf("orders")[key]);
        Assert.Matches($"somebody else has written key '{key}'.* Overwrite .* only these keyspaces: orders", failure.Message);
    }

    [Theory]
    [InlineData("carts", "cart", false)]
    [InlineData("carts", "cart", true)]
    [InlineData("orders", "k11", false)]
    [InlineData("orders", "k11", true)]
    [InlineData("orders", "k48", true)]
    public async Task A_write_during_the_restore_is_kept_and_named_and_the_rest_is_restored(string keyspace, string key, bool isResumed)
    {
        var interrupts = isResumed;
        client.OnBatch = (batch, send) =>
        {
            var keys = batch.Then.Select(static put => Encoding.UTF8.GetString(put.Key.Span)).ToArray();
            if (interrupts && keys.Contains("k48"))
            {
                throw new IOException("cut");
            }

            if (keys.Contains(key) && !system.StateOf(keyspace).ContainsKey(key))
            {
                system.Put(keyspace, key, "paid");
            }

            return send();
        };
        if (isResumed)
        {
            await RequireInterruptionAsync();
            interrupts = false;
        }

        var failure = await FailsAsync(BackupError.Rejected, backups.RestoreAsync());

        Assert.Equal("paid", system.StateOf(keyspace)[key]);
        Assert.Contains($"somebody else has written key '{key}' of keyspace '{keyspace}'", failure.Message);
        Assert.Equal(1, backups.Restored.Single(one => one.Name == keyspace).Kept);
        Assert.Equal(saved.Where(one => one.Key != key), system.StateOf("orders").Where(one => one.Key != key));
        Assert.Equal(100_000, (await system.ListKeyspacesAsync())!.Single(static one => one.Name == "orders").MaxValueBytes);
    }

    [Fact]
    public async Task A_write_whose_response_was_lost_is_not_mistaken_for_that_of_a_client()
    {
        client.OnBatch = static async (_, send) => await send() switch
        {
            AppliedBatch { Succeeded: true } => new Unknown("lost"),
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
        await (isBackupNew ? backups.CreateAsync() : CreateAgainAsync());
        system.Put("orders", "k10", saved["k10"]);
        Assert.Contains("has keys, so nothing was written", (await FailsAsync(BackupError.Rejected, backups.RestoreAsync())).Message);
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

    [Theory]
    [InlineData("restore-checkpoint.txt", false)]
    [InlineData("restore-checkpoint-2.txt", true)]
    [Trait("Check", "true")]
    public void The_checkpoint_keeps_its_format_and_a_damaged_one_is_none(string golden, bool hasPosition)
    {
        var work = new BackupWork(system, backups.Folder, default, new(null, time), new(null, Assert.Fail, time), time, new());
        var checkpoints = new RestoreCheckpoints(work, state.Path, "restore");
        var keyspace = new KeyspaceDescriptor("orders", 8, default) { FirstIndex = 7 };
        var checkpoint = new RestoreCheckpoint(true, false, 12, 3456, 78)
        {
            Position = hasPosition ? WatchToken.OfAllShards("orders", [new(9), new(10)]).ToString() : null,
        };
        checkpoints.Save(keyspace, checkpoint);
        Assert.Equal(checkpoint, checkpoints.Read(keyspace));
        var path = Assert.Single(Checkpoints);
        Assert.Equal(
            File.ReadAllText(Repository.PathOf("tests", "MultiDc.Backup.Tests", "Backups", golden)),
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
