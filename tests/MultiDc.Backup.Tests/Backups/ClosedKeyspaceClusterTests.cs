using MultiDc.Client;
using MultiDc.Ring;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>Real replicas and proposers keep clients from a keyspace that is being restored.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class ClosedKeyspaceClusterTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Short = TimeSpan.FromSeconds(2);

    [Fact]
    public async Task No_replica_serves_a_keyspace_whose_restore_was_interrupted_although_it_has_got_new_shards()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 1 });
        var moments = new RacingClient.Moments();
        using var folder = new TemporaryFolder();
        using var backups = new TestBackups(new RacingClient(cluster.ClientIn("dc2"), moments)) { CheckpointFolder = folder.Path };

        // The older keyspaces have lower revisions than the backup. One gets new shards, and the other is replaced.
        await CreateAsync(new("older", 2, default));
        await CreateAsync(KeyspaceDescriptor.OfRegisters("older-flags"));
        await CreateAsync(new("orders", 2, default));
        var saved = await cluster.Client.Keyspace("orders").WithTimeout(Timeout).PutAsync("key", "saved");
        await backups.CreateAsync(new() { Keyspaces = ["orders"], RequestTimeout = Timeout });
        foreach (var name in (string[])["older", "older-flags"])
        {
            var options = new RestoreOptions { NewName = name, RequestTimeout = Timeout };
            moments.OnWrite = static (_, _, _) => throw new IOException("cut");
            await FailsAsync(BackupError.Unexpected, backups.RestoreAsync(options));
            await Task.WhenAll(cluster.Options.Datacenters.Select(datacenter => RequireClosedAsync(cluster.ClientIn(datacenter), name)));

            moments.OnWrite = static (_, _, send) => send();
            await backups.RestoreAsync(options);
            var entry = await cluster.ClientIn("dc3").Keyspace(name).WithTimeout(Timeout).GetEntryAsync("key");
            Assert.Equal("saved", entry!.ValueText());
            Assert.True(entry!.ModifyRevision.Value > saved.Value, "violation: a revision went back");
        }

        async Task CreateAsync(KeyspaceDescriptor keyspace) => await Testing.Cluster.Poll.UntilAsync(
            $"keyspace {keyspace.Name}", () => cluster.Client.CreateKeyspaceAsync(keyspace), static result => result is Applied,
            static result => $"{result}", MultiDcTestCluster.Patience);
    }

    private static async Task RequireClosedAsync(IMultiDcClient client, string name)
    {
        var keyspace = client.Keyspace(name).WithTimeout(Short);
        List<Func<Task>> requests =
        [
            () => keyspace.GetStringAsync("key"),
            () => keyspace.WithReadLevel(ReadLevel.Local).GetStringAsync("key"),
            () => keyspace.PutAsync("key", "theirs"),
        ];
        if (name == "older")
        {
            requests.Add(() => keyspace.ScanAsync("").ToArrayAsync().AsTask());
            requests.Add(() => keyspace.WatchPrefixAsync("").FirstAsync().AsTask());
        }

        // A busy machine can turn a refusal into a timeout, but never into an answer.
        await Task.WhenAll(requests.Select(request => Testing.Cluster.Poll.UntilAsync(
            $"a refusal by {name}", () => Assert.ThrowsAnyAsync<MultiDcException>(request),
            static failure => failure is MultiDcRejectedException { Reason: RejectionReason.NotReady }
                && failure.Message.Contains("is being restored", StringComparison.Ordinal),
            static failure => $"{failure}", MultiDcTestCluster.Patience)));
    }
}
