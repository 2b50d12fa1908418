using MultiDc.Client;
using MultiDc.Ring;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>A client writes while a restore replaces an empty keyspace that has lower revisions than the backup.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class RestoreRaceClusterTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Writes_and_deletes_just_before_and_after_the_replacement_are_kept_and_named()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 1 });
        var moments = new RacingClient.Moments();
        using var backups = new TestBackups(new RacingClient(cluster.ClientIn("dc2"), moments));
        await CreateAsync(new("older", 2, default));
        await CreateAsync(new("orders", 2, default));
        await CreateAsync(KeyspaceDescriptor.OfRegisters("older-flags"));
        var orders = cluster.Client.Keyspace("orders").WithTimeout(MultiDcTestCluster.Patience);
        var older = cluster.Client.Keyspace("older").WithTimeout(MultiDcTestCluster.Patience);
        string[] keys = ["deleted-after", "deleted-before", "plain", "written"];
        await Task.WhenAll(keys.Select(key => orders.PutAsync(key, "saved")));
        var saved = (await orders.GetEntryAsync("plain"))!.ModifyRevision;
        await backups.CreateAsync(new() { Keyspaces = ["orders"], RequestTimeout = Timeout });

        // The restore checks for keys twice: before it verifies the backup, and just before the replacement.
        var checks = 0;
        moments.AfterPage = async keyspace =>
        {
            if (keyspace == "older" && ++checks == 2)
            {
                await Task.WhenAll(older.PutAsync("written", "paid"), older.DeleteAsync("deleted-before"));
            }
        };
        moments.BeforeFirstWrite("older", () => older.DeleteAsync("deleted-after"));
        await FailsAsync(BackupError.Rejected, backups.RestoreAsync(new() { NewName = "older", RequestTimeout = Timeout }));

        var found = await cluster.Client.ScanAsync("older", "").ToArrayAsync();
        Assert.Equal(["plain=saved", "written=paid"], found.Select(static entry => $"{entry.KeyText()}={entry.ValueText()}"));
        Assert.True(found[0].ModifyRevision.Value > saved.Value, "violation: a revision went back");
        Assert.All(keys.Except(["plain"]), key => Assert.Contains($"older: key '{key}' was ", backups.Notices));

        // Registers cannot get new shards, so the restore must look at them once more before it drops them.
        var flags = cluster.Client.Keyspace("older-flags").WithTimeout(MultiDcTestCluster.Patience);
        await CreateAsync(KeyspaceDescriptor.OfRegisters("flags"));
        await cluster.Client.Keyspace("flags").WithTimeout(MultiDcTestCluster.Patience).PutAsync("flag", "saved");
        using var ofFlags = new TestBackups(new RacingClient(cluster.ClientIn("dc2"), moments));
        await ofFlags.CreateAsync(new() { Keyspaces = ["flags"], RequestTimeout = Timeout });
        moments.AfterRead = keyspace => keyspace == "older-flags" ? flags.PutAsync("flag", "set") : Task.CompletedTask;
        await FailsAsync(BackupError.Rejected, ofFlags.RestoreAsync(new() { NewName = "older-flags", RequestTimeout = Timeout }));
        Assert.Equal("set", await flags.GetStringAsync("flag"));

        async Task CreateAsync(KeyspaceDescriptor keyspace) => await Testing.Cluster.Poll.UntilAsync(
            $"keyspace {keyspace.Name}", () => cluster.Client.CreateKeyspaceAsync(keyspace), static result => result is Applied,
            static result => $"{result}", MultiDcTestCluster.Patience);
    }
}
