using Microsoft.Extensions.Time.Testing;
using MultiDc.Ring;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

public sealed class BackupRestoreTests : IDisposable
{
    private readonly FakeTimeProvider time = new(new(2026, 12, 22, 14, 0, 0, TimeSpan.Zero));
    private readonly BusySystem system;
    private readonly TestBackups backups;

    public BackupRestoreTests()
    {
        system = new(time);
        backups = new(system, time);
    }

    public void Dispose() => backups.Dispose();

    [Fact]
    public async Task A_dropped_keyspace_comes_back_with_its_settings()
    {
        var orders = KeyspaceDescriptor.OfRanges("orders", ["k5"u8.ToArray()], [new("dc1"), new("dc2"), new("dc3")]) with
        {
            PreferredLeaders = [new("dc2")], Survives = SurvivalGoal.Datacenter, MaxValueBytes = 1000, MaxShardBytes = 2000,
        };
        await system.CreateKeyspaceAsync(orders);
        Fill("orders");

        // Older than the limits.
        system.Put("orders", "large", new('x', 5000));
        var before = system.StateOf("orders");
        await backups.CreateAsync();
        await system.DropKeyspaceAsync("orders");

        var restored = await backups.RestoreAsync();

        Assert.Equal(["Restoring backup 2026-12-22T14-00-00Z, with all writes before 2026-12-22 14:00:00.000 UTC"], restored.Notices);
        Assert.Equal("2026-12-22T14-00-00Z", restored.Backup.Id);
        Assert.Equal(new("orders", "orders", Written: 1001, Same: 0, Deleted: 0, Expired: 0), Assert.Single(restored.Keyspaces));
        Assert.Equal(orders with { HasTransactions = true }, (await system.ListKeyspacesAsync())!.Single() with { Incarnation = 0 });
        Assert.Equal(before, system.StateOf("orders"));
    }

    [Fact]
    public async Task Keys_that_exist_are_lost_only_if_the_user_says_so()
    {
        await system.CreateKeyspaceAsync("orders", 4);
        Fill("orders");
        var before = system.StateOf("orders");
        await backups.CreateAsync();
        system.Put("orders", "k5", "wrong");
        system.Put("orders", "k6", null);
        system.Put("orders", "a", "new");
        system.Put("orders", "z", "new");
        var after = system.StateOf("orders");

        var failure = await FailsAsync(BackupError.Rejected, backups.RestoreAsync());
        Assert.StartsWith("keyspace 'orders' has keys, so nothing was written to it. ", failure.Message, StringComparison.Ordinal);
        Assert.Equal(after, system.StateOf("orders"));

        await backups.RestoreAsync(new() { NewName = "copy" });
        Assert.Equal(new("orders", "copy", Written: 1000, Same: 0, Deleted: 0, Expired: 0), Assert.Single(backups.Restored));
        Assert.Equal(before, system.StateOf("copy"));
        Assert.Equal(after, system.StateOf("orders"));

        await backups.RestoreAsync(new() { Overwrite = true });
        Assert.Equal(new("orders", "orders", Written: 2, Same: 998, Deleted: 2, Expired: 0), Assert.Single(backups.Restored));
        Assert.Equal(before, system.StateOf("orders"));
    }

    [Fact]
    public async Task An_unused_keyspace_gets_the_policy_of_the_backup_and_a_used_one_keeps_its_own()
    {
        await system.CreateKeyspaceAsync(new KeyspaceDescriptor("orders", 1, default) { MaxValueBytes = 1000, FirstIndex = 1UL << 50 });
        Fill("orders");
        await backups.CreateAsync();
        await backups.RestoreAsync(new() { Overwrite = true });
        Assert.DoesNotContain("policy", backups.Notices, StringComparison.Ordinal);

        await system.AlterKeyspaceAsync("orders", new() { MaxValueBytes = 2000 });
        await backups.RestoreAsync(new() { Overwrite = true });
        Assert.Contains(
            "orders: it keeps its own policy. To set what the backup had, run 'multidc keyspace alter orders --max-value 1000'",
            backups.Notices, StringComparison.Ordinal);
        Assert.Equal(2000, (await system.ListKeyspacesAsync())!.Single().MaxValueBytes);

        await system.CreateKeyspaceAsync("unused", 2);
        await backups.RestoreAsync(new() { NewName = "unused", AllowLowerRevisions = true });
        Assert.Equal(1000, (await system.ListKeyspacesAsync())!.Single(static one => one.Name == "unused").MaxValueBytes);
        Assert.Contains("which are not those of the backup: it has 2 shards, not 1", backups.Notices, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_keyspace_with_fewer_replicas_gets_the_part_of_the_policy_that_these_allow()
    {
        await system.CreateKeyspaceAsync(new KeyspaceDescriptor("orders", 1, default)
        {
            MaxValueBytes = 1000, PreferredLeaders = [new("dc1"), new("dc2")], Survives = SurvivalGoal.Datacenter,
        });
        await backups.CreateAsync();
        await system.CreateKeyspaceAsync(new KeyspaceDescriptor("small", 1, [new("dc2")]));

        await backups.RestoreAsync(new() { NewName = "small" });
        Assert.Contains("small: the backup had --leaders dc1,dc2 --survives datacenter, which needs other replicas first", backups.Notices);
        Assert.Contains("small: it has the policy of the backup now: --leaders dc2 --max-value 1000", backups.Notices);
    }

    [Fact]
    public async Task An_empty_backup_empties_the_keyspace()
    {
        await system.CreateKeyspaceAsync("orders", 4);
        await backups.CreateAsync();
        Fill("orders");
        await backups.RestoreAsync(new() { Overwrite = true });
        Assert.Empty(system.StateOf("orders"));
    }

    [Fact]
    public async Task A_time_to_live_goes_on_as_if_nothing_had_happened()
    {
        await system.CreateKeyspaceAsync("carts", 4);
        system.Put("carts", "long", "1", system.Grant("carts", "long", TimeSpan.FromMinutes(20)));
        system.Put("carts", "short", "2", system.Grant("carts", "short", TimeSpan.FromMinutes(5)));
        system.Put("carts", "over", "3", system.Grant("carts", "over", TimeSpan.Zero));
        system.Put("carts", "ever", "4");
        await backups.CreateAsync();
        time.Advance(TimeSpan.FromMinutes(10));

        await backups.RestoreAsync(new() { NewName = "copy" });
        Assert.Equal(new("carts", "copy", Written: 2, Same: 0, Deleted: 0, Expired: 2), Assert.Single(backups.Restored));
        Assert.Equal(["ever", "long"], system.StateOf("copy").Keys);
        Assert.Null(await system.RemainingOfAsync("copy", "ever"));
        Assert.InRange((await system.RemainingOfAsync("copy", "long"))!.Value.TotalMinutes, 10, 11);
    }

    [Fact]
    public async Task A_new_keyspace_does_not_answer_for_the_leases_of_a_dropped_one()
    {
        await system.CreateKeyspaceAsync("carts", 1);
        system.Put("carts", "cart", "1", system.Grant("carts", "cart", TimeSpan.FromMinutes(20)));
        system.BeforeLease = () =>
        {
            _ = system.DropKeyspaceAsync("carts");
            _ = system.CreateKeyspaceAsync("carts", 1);
        };

        var failure = await FailsAsync(BackupError.Unavailable, backups.CreateAsync());

        Assert.StartsWith("keyspace 'carts' was dropped before ", failure.Message, StringComparison.Ordinal);
        Assert.Empty(backups.Folder.List());
    }

    [Fact]
    public async Task Another_system_may_have_other_datacenters()
    {
        await system.CreateKeyspaceAsync(new KeyspaceDescriptor("orders", 4, default) { Survives = SurvivalGoal.Datacenter });
        Fill("orders");
        await backups.CreateAsync();
        await system.DropKeyspaceAsync("orders");
        system.Datacenters = [new("west")];

        await backups.RestoreAsync();
        Assert.Contains("\norders: this system has no dc1, dc2, dc3. ", backups.Notices, StringComparison.Ordinal);
        Assert.Equal("west", string.Join(' ', (await system.ListKeyspacesAsync())!.Single().Datacenters));
        Assert.Equal(1000, system.StateOf("orders").Count);
    }

    [Fact]
    public async Task Keys_that_others_write_while_the_backup_is_read_are_not_lost()
    {
        await system.CreateKeyspaceAsync("orders", 4);
        Fill("orders");
        await backups.CreateAsync();
        system.AfterCreation = name => system.Put(name, "k5", "theirs");

        var failure = await FailsAsync(BackupError.Rejected, backups.RestoreAsync(new() { NewName = "copy" }));

        Assert.StartsWith("keyspace 'copy' has keys, so nothing was written to it. ", failure.Message, StringComparison.Ordinal);
        Assert.Equal("theirs", Assert.Single(system.StateOf("copy")).Value);
    }

    [Fact]
    public async Task An_election_only_delays_a_restore()
    {
        await system.CreateKeyspaceAsync("orders", 4);
        Fill("orders");
        await backups.CreateAsync();

        // The search for applications reads the first 1,000 keys.
        var (read, failures) = (0, 2);
        system.BeforeKey = _ =>
        {
            if (++read == 1500)
            {
                Enumerable.Repeat(RejectionReason.Unavailable, failures).ToList().ForEach(system.Failures.Enqueue);
            }
        };
        await backups.RestoreAsync(new() { Overwrite = true });
        Assert.Equal(new("orders", "orders", Written: 0, Same: 1000, Deleted: 0, Expired: 0), Assert.Single(backups.Restored));

        (read, failures) = (0, 10);
        var failure = await FailsAsync(BackupError.Unavailable, backups.RestoreAsync(new() { Overwrite = true }));
        Assert.EndsWith(
            "keyspace 'orders' is not restored: keyspace 'orders': unavailable: no leader (unavailable). It is unchanged. "
                + "To continue, retry the call with Overwrite and BackupId 2026-12-22T14-00-00Z",
            failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Who_goes_on_leaves_alone_what_is_restored_already()
    {
        foreach (var name in (string[])["carts", "orders", "shop"])
        {
            await system.CreateKeyspaceAsync(name, 1);
            Fill(name);
        }

        await backups.CreateAsync();

        // The search for applications reads all three keyspaces first.
        var read = 0;
        system.BeforeKey = _ =>
        {
            if (++read == 4500)
            {
                Enumerable.Repeat(RejectionReason.Unavailable, 10).ToList().ForEach(system.Failures.Enqueue);
            }
        };
        var failure = await FailsAsync(BackupError.Unavailable, backups.RestoreAsync(new() { Overwrite = true }));
        Assert.EndsWith(
            "retry the call with Overwrite and BackupId 2026-12-22T14-00-00Z, and only these keyspaces: orders, shop",
            failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_full_shard_is_emptied_before_it_is_written()
    {
        await system.CreateKeyspaceAsync(new KeyspaceDescriptor("orders", 1, default) { MaxShardBytes = 5000 });
        system.Put("orders", "k1", "1");
        var before = system.StateOf("orders");
        await backups.CreateAsync();
        system.Put("orders", "k1", null);
        Fill("orders");
        system.Put("orders", "k1", null);

        await backups.RestoreAsync(new() { Overwrite = true });

        Assert.Equal(before, system.StateOf("orders"));
    }

    [Fact]
    public async Task What_is_not_there_is_named()
    {
        await system.CreateKeyspaceAsync("orders", 4);
        await system.CreateKeyspaceAsync("shop", 4);
        var absent = await FailsAsync(BackupError.Rejected, backups.CreateAsync(new() { Keyspaces = ["none"] }));
        Assert.Equal("there is no keyspace 'none'", absent.Message);
        await backups.CreateAsync();
        Assert.Equal(
            "backup 2026-12-22T14-00-00Z has no keyspace 'none', but 'orders', 'shop'", await RefusalAsync(new() { Keyspaces = ["none"] }));
        Assert.Equal(
            "NewName requires exactly one keyspace, not 2: choose it with Keyspaces", await RefusalAsync(new() { NewName = "copy" }));
        Assert.Equal(
            $"{backups.Path} has no backup 'none'. ListIds returns those that it has", await RefusalAsync(new() { BackupId = "none" }));

        async Task<string> RefusalAsync(RestoreOptions options) =>
            (await FailsAsync(BackupError.InvalidArgument, backups.RestoreAsync(options))).Message;
    }

    private void Fill(string keyspace)
    {
        for (var i = 0; i < 1000; i++)
        {
            system.Put(keyspace, $"k{i}", $"{i}");
        }
    }
}
