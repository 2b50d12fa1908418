using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using MultiDc.Host.Backups;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Host.Tests.Backups;

/// <summary>The options, reports and exit codes of <c>multidc backup</c>. MultiDc.Backup.Tests tests the library behind it.</summary>
public sealed class BackupCommandTests : IAsyncLifetime, IDisposable
{
    private const string Id = "2026-12-22T14-00-00Z";

    private readonly FakeTimeProvider time = new(new(2026, 12, 22, 14, 0, 0, TimeSpan.Zero));
    private readonly TemporaryFolder files = new();
    private readonly BusySystem system;
    private readonly InterceptedClient client;
    private readonly BackupRun run;

    public BackupCommandTests()
    {
        system = new(time);
        client = InterceptedClient.Around(system);
        run = new(client.Proxy, time);
    }

    private SortedDictionary<string, string> Orders => system.StateOf("orders");

    public async Task InitializeAsync()
    {
        await system.CreateKeyspaceAsync("orders", 1);
        Put("saved", "order/1", "order/2");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        run.Dispose();
        files.Dispose();
    }

    [Theory]
    [InlineData(BackupError.InvalidArgument, 2)]
    [InlineData(BackupError.Rejected, 3)]
    [InlineData(BackupError.UnknownOutcome, 4)]
    [InlineData(BackupError.Unavailable, 5)]
    [InlineData(BackupError.Damaged, 7)]
    [InlineData(BackupError.Unexpected, 70)]
    [InlineData(BackupError.FolderUnusable, 73)]
    public void Each_error_has_its_exit_code(BackupError error, int exitCode) =>
        Assert.Equal(exitCode, (int)BackupCommand.ExitCodeOf(error));

    [Theory]
    [InlineData("--prefix order/", "require --missing-only")]
    [InlineData("--dry-run --overwrite", "require --missing-only")]
    [InlineData("--all-reminders", "requires --missing-only")]
    [InlineData("--missing-only --overwrite", "cannot be combined with --overwrite")]
    [InlineData("--missing-only --only-rights", "cannot be combined with --only-rights")]
    [InlineData("--grain order/a", "requires --application")]
    [InlineData("--application shop", "TYPE/KEY")]
    [InlineData("--application shop --grain order/a --overwrite", "cannot be combined with --overwrite")]
    [InlineData("--application shop --grain order/a --prefix shop/", "require --missing-only")]
    [InlineData("--application shop --grain order/a --missing-only --prefix shop/", "cannot be combined with --prefix")]
    [InlineData("--max-rate fast", "'fast' is not a number of bytes")]
    [InlineData("--keyspace none", $"multidc: backup {Id} has no keyspace 'none', but 'orders', 'other'\n")]
    [InlineData("--as copy", "multidc: --as requires exactly one keyspace, not 2: choose it with --keyspace\n")]
    [InlineData("--backup none", " has no backup 'none'. 'multidc backup list' prints those that it has\n")]
    [InlineData("--missing-only --prefix order/", "orders, other. Choose one with --keyspace")]
    [InlineData("--overwrite --from-system prod", "but --from-system is 'prod'")]
    public async Task Wrong_usage_restores_nothing(string options, string message)
    {
        await system.CreateKeyspaceAsync("other", 1);
        system.Put("other", "order/1", "saved");
        await run.DoAsync("create");
        Put(null, "order/1", "order/2");

        var (exitCode, output, error) = await run.RunAsync("restore", options.Split(' '));

        Assert.Contains(message, error);
        Assert.Equal((2, "", 0), (exitCode, output, Orders.Count));
    }

    [Fact]
    public async Task A_backup_and_its_restores_are_reported()
    {
        system.Put("orders", "brief", "saved", system.Grant("orders", "brief", TimeSpan.FromMinutes(5)));
        Assert.Contains("All shards are as they were at ", await run.DoAsync("create"));
        time.Advance(TimeSpan.FromMinutes(10));

        Assert.Equal(
            $"Restoring backup {Id}, with all writes before 2026-12-22 14:00:00.000 UTC\n"
                + $"keyspace copy is as in backup {Id}: 2 keys written, 1 left out, because their time to live is over\n",
            await run.DoAsync("restore", "--as", "copy", "--max-rate", "20MB"));

        Put(null, "brief");
        Put("wrong", "order/2", "order/3");
        Assert.Contains(": 1 key written, 1 were the same already, 1 deleted", await run.DoAsync("restore", "--overwrite"));
    }

    [Fact]
    public async Task A_failed_backup_names_its_cause()
    {
        Assert.Equal((73, "", $"multidc: there is no folder {run.Path}\n"), await run.RunAsync("list"));
        Assert.Equal((3, "", "multidc: there is no keyspace 'none'\n"), await run.RunAsync("create", "--keyspace", "none"));

        LoseMajority();
        var (exitCode, _, error) = await run.RunAsync("create");

        Assert.Equal(5, exitCode);
        Assert.Equal("multidc: keyspace 'orders': unavailable: no leader (unavailable). The same command resumes from here\n", error);
    }

    [Fact]
    public async Task A_failed_restore_names_the_options_that_continue_it()
    {
        await system.CreateKeyspaceAsync("shop", 1);
        await run.DoAsync("create");
        Put("wrong", "order/1");
        client.OnBatch = static (_, _) => throw new IOException("cut");

        var (exitCode, _, error) = await run.RunAsync("restore", "--overwrite");

        Assert.Equal(70, exitCode);
        Assert.EndsWith(
            $"rerun the command with --overwrite --backup {Id}, and only these keyspaces: --keyspace orders --keyspace shop\n", error);
    }

    [Fact]
    public async Task An_operator_can_give_up_an_interrupted_restore()
    {
        await run.DoAsync("create");
        Put("wrong", "order/1");
        client.OnBatch = static (_, _) => throw new IOException("cut");
        Assert.Contains("'multidc keyspace alter orders --end-restore'", (await run.RunAsync("restore", "--overwrite")).Error);

        await run.FollowAsync(["multidc", "keyspace", "alter", "orders", "--end-restore"], 0);

        Assert.Equal("wrong", await system.Keyspace("orders").GetStringAsync("order/1"));
    }

    [Fact]
    public async Task The_same_command_resumes_a_restore_and_opens_its_keyspace()
    {
        await run.DoAsync("create");
        await system.DropKeyspaceAsync("orders");
        run.Variables["XDG_STATE_HOME"] = files.Path;
        client.OnBatch = static (_, _) => throw new IOException("cut");
        Assert.Contains("To continue, rerun the command. ", (await run.RunAsync("restore")).Error);
        Assert.Single(Directory.GetFiles(files.Path, "*", SearchOption.AllDirectories));
        Assert.True((await system.ListKeyspacesAsync())!.Single().IsRestoring);
        client.OnBatch = static (_, send) => send();

        Assert.Contains("keyspace orders is as in backup", await run.DoAsync("restore"));

        Assert.False((await system.ListKeyspacesAsync())!.Single().IsRestoring);
    }

    [Theory]
    [InlineData("verify", "parts")]
    [InlineData("restore", "parts")]
    [InlineData("list", "backups")]
    public async Task A_damaged_file_is_named(string verb, string folder)
    {
        await run.DoAsync("create");
        var file = Assert.Single(Directory.GetFiles(Path.Combine(run.Path, folder), "*", SearchOption.AllDirectories));
        await File.WriteAllTextAsync(file, "damaged");
        await system.DropKeyspaceAsync("orders");

        var (exitCode, output, error) = await run.RunAsync(verb);

        Assert.Equal((7, ""), (exitCode, output));
        Assert.Contains(file, error);
    }

    [Theory]
    [InlineData("--overwrite")]
    [InlineData("--missing-only")]
    [InlineData("--only-rights")]
    public async Task The_backup_of_another_system_in_a_shared_folder_must_be_named(string mode)
    {
        await run.DoAsync("create");
        var staging = new BusySystem(time);
        await staging.CreateKeyspaceAsync("orders", 1);
        staging.Put("orders", "test", "data");
        await new BackupRepository(run.Path, time) { AssumedClusterId = "staging" }.CreateAsync(staging);

        var (exitCode, _, error) = await run.RunAsync("restore", mode);

        Assert.Equal(["order/1", "order/2"], Orders.Keys);
        Assert.Equal(2, exitCode);
        Assert.Contains($"--backup {Id} ", error);
        Assert.Contains("ClusterId 'staging'", error);
        Assert.Contains("\tClusterId 'staging'", await run.DoAsync("list"));
        string[] named = ["--overwrite", "--allow-lower-revisions", "--backup", run.Newest.Id];
        Assert.Equal(2, (await run.RunAsync("restore", named)).ExitCode);
        await run.DoAsync("restore", [.. named, "--from-system", "staging"]);
        Assert.Equal(["test"], Orders.Keys);
    }

    [Fact]
    public async Task Missing_keys_are_listed_and_counted()
    {
        await client.Proxy.WriteAsync("orders", Do.PutBytes("brief", "saved"u8.ToArray(), TimeSpan.FromMinutes(5)));
        Put("1:{}", "multidc.lock/{a}");
        await run.DoAsync("create");
        Put(null, "order/1", "brief", "multidc.lock/{a}");
        time.Advance(TimeSpan.FromMinutes(10));

        Assert.Equal(
            $"order/1\nkeyspace orders: 1 missing key would be restored from backup {Id}, 1 existing key left unchanged\n",
            await run.DoAsync("restore", "--missing-only", "--prefix", "order/", "--dry-run"));
        Assert.Equal(["order/2"], Orders.Keys);
        Assert.Matches(": 1 missing key restored .*, 1 expired, 1 skipped", await run.DoAsync("restore", "--missing-only"));
    }

    [Fact]
    public async Task A_missing_key_that_may_have_come_back_after_a_delete_fails_the_command()
    {
        await run.DoAsync("create");
        Put(null, "order/1");
        client.OnBatch = async (_, send) =>
        {
            client.OnBatch = static (_, next) => next();
            Put(null, "order/1");
            var result = await send();
            Put("based on saved", "order/1");
            return result;
        };

        var (exitCode, _, error) = await run.RunAsync("restore", "--missing-only");

        Assert.Equal(3, exitCode);
        Assert.Contains("the restore may have brought back keys", error);
    }

    [Fact]
    public async Task A_missing_state_that_lacks_a_part_fails_the_command()
    {
        const string State = "shop/state/{cart/ada}/cart";
        Put("""2:{"id":"01234567-89ab-cdef-0123-456789abcdef","bytes":1048577,"sha256":"00"}""", State);
        await run.DoAsync("create");
        Put(null, State);

        var (exitCode, _, error) = await run.RunAsync("restore", "--missing-only");

        Assert.Equal(3, exitCode);
        Assert.Contains("some grain states are incomplete", error);
    }

    [Fact]
    public async Task The_options_for_grains_select_their_keys()
    {
        var keys = new ApplicationKeys("shop");
        var grain = GrainId.Create("order", "b:/");
        var state = keys.State(grain, "order");
        var reminder = keys.Reminder(grain, "charge");
        Put("1:unpaid", state);
        Put("1:{}", reminder, keys.CopyMark(grain, "order"));
        await run.DoAsync("create");
        Put("1:paid", state, keys.State(grain, "later"));
        Put(null, reminder);

        await run.DoAsync("restore", "--missing-only");
        Assert.DoesNotContain(reminder, Orders.Keys);
        await run.DoAsync("restore", "--missing-only", "--all-reminders");
        Assert.Contains(reminder, Orders.Keys);

        Put(null, reminder, keys.CopyMark(grain, "order"));
        string[] rollback = ["--application", "shop", "--grain", "order/b:/"];
        Assert.Contains($"put {reminder}\n", await run.DoAsync("restore", [.. rollback, "--dry-run"]));
        Assert.Equal("1:paid", Orders[state]);
        Assert.Contains("3 keys written and 1 deleted", await run.DoAsync("restore", rollback));
        Assert.Equal("1:unpaid", Orders[state]);
    }

    // Orleans stores the integer keys 42 and 66 as 2A and 42.
    [Theory]
    [InlineData("integer", "order/42", "2A")]
    [InlineData("integer", "order/66", "42")]
    [InlineData("integer", "order/2A", "2A")]
    [InlineData("string", "order/42", "42")]
    [InlineData(null, "order/42 --key-type integer", "2A")]
    [InlineData(null, "order/42", null)]
    public async Task A_rollback_changes_the_grain_that_is_meant_or_shows_both_readings(string? recorded, string typed, string? stored)
    {
        string[] states = ["shop/state/{order/2A}/order", "shop/state/{order/42}/order"];
        Put("1:saved", states);
        Put(recorded is null ? null : $$"""1:{"order":"{{recorded}}"}""", "shop/keytypes");
        await run.DoAsync("create");
        Put("1:changed", states);

        var (exitCode, output, error) = await run.RunAsync("restore", ["--application", "shop", "--grain", .. typed.Split(' ')]);

        Assert.Equal(stored is null ? [] : [$"shop/state/{{order/{stored}}}/order"], states.Where(key => Orders[key] == "1:saved"));
        Assert.Equal(stored is null ? 2 : 0, exitCode);
        Assert.Contains(
            stored is null ? "the string '42' (stored as 'order/42'), or the integer '42' (stored as 'order/2A')"
                : $"grain 'order/{(typed == "order/66" ? 66 : 42)}' of 'shop' was rolled back",
            output + error);
    }

    [Theory]
    [InlineData("integer", "--application shop --grain order/42", "2A")]
    [InlineData("integer", "--application shop --grain order/66", "42")]
    [InlineData("integer", "--prefix shop/state/{order/2A}/", "2A")]
    [InlineData("string", "--prefix shop/state/{order/42}/", "42")]
    [InlineData("integer", "--prefix shop/state/{order/42}/", null)]
    public async Task The_missing_keys_of_the_grain_that_is_meant_come_back_or_none(string recorded, string options, string? stored)
    {
        string[] states = ["shop/state/{order/2A}/order", "shop/state/{order/42}/order"];
        Put("1:saved", states);
        Put($$"""1:{"order":"{{recorded}}"}""", "shop/keytypes");
        await run.DoAsync("create");
        Put(null, states);

        var (exitCode, _, error) = await run.RunAsync("restore", ["--missing-only", .. options.Split(' ')]);

        Assert.Equal(stored is null ? [] : [$"shop/state/{{order/{stored}}}/order"], states.Where(Orders.ContainsKey));
        Assert.Equal(stored is null ? 2 : 0, exitCode);
        Assert.Equal(stored is null, error.Contains("grain 'order/66', not of 'order/42'", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("shop", "--keyspace web", "'web'")]
    [InlineData("shop", "--keyspace web --missing-only", "'web'")]
    [InlineData("shpo", "--dry-run", "'orders' or 'web'")]
    public async Task A_wrong_keyspace_or_application_is_not_blamed_on_the_key_type(string application, string options, string searched)
    {
        await system.CreateKeyspaceAsync("web", 1);
        system.Put("web", "shop/cache/page", "cached");
        Put("1:saved", "shop/state/{order/2A}/order");
        await run.DoAsync("create");

        var (exitCode, _, error) =
            await run.RunAsync("restore", ["--application", application, "--grain", "order/42", .. options.Split(' ')]);

        Assert.Contains($"application '{application}' has no keys of grains in keyspace {searched} ", error);
        Assert.Equal(3, exitCode);
    }

    [Fact]
    public async Task Files_of_other_programs_are_no_backups_and_a_renamed_backup_is_never_the_newest()
    {
        await run.DoAsync("create");
        File.Copy(run.Folder.ManifestOf(Id), run.Folder.ManifestOf("kept"));
        await File.WriteAllBytesAsync(run.Folder.ManifestOf($"._{Id}"), [0, 5, 22, 7]);

        Assert.Equal(0, (await run.RunAsync("list", [])).ExitCode);
        Assert.Equal(["kept", Id], run.Folder.List());
    }

    private void Put(string? value, params string[] keys) => Array.ForEach(keys, key => system.Put("orders", key, value));

    private void LoseMajority() => Enumerable.Repeat(RejectionReason.Unavailable, 10).ToList().ForEach(system.Failures.Enqueue);
}
