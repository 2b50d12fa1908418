using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Backup;
using MultiDc.Client;
using MultiDc.Host.Tests.Commands;
using MultiDc.Ring;
using MultiDc.Server.Hosting;
using MultiDc.Testing.Cluster;

namespace MultiDc.Host.Tests.Backups;

/// <summary>Three real datacenters that are backed up while they are written.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class BackupClusterTests
{
    private const int Keys = 700;
    private static readonly string Padding = new('x', 20_000);

    [Fact]
    public async Task A_backup_is_killed_and_a_datacenter_is_lost_and_every_key_is_as_it_was_at_the_revision_of_its_shard()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            SilosPerDatacenter = 1,
            ShardCount = 4,
            ConfigureSilo = static silo =>
                silo.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(2)),
        });
        var mayFinish = new TaskCompletionSource();
        using var run = new BackupRun(new HeldCutClient(cluster.Client, mayFinish.Task));
        var writes = new ConcurrentQueue<Write>();
        await Parallel.ForAsync(0, Keys, async (i, _) => writes.Enqueue(await WriteAsync(cluster.Client, $"key/{i}", $"first {Padding}")));
        using var stop = new CancellationTokenSource();
        var writing = Task.WhenAll(Enumerable.Range(0, 4).Select(seed => WriteOnAsync(cluster.Client, seed, writes, stop.Token)));

        // The backup is killed when some of the keys are read. With a slow disk, it lists its parts only when it has read all.
        using (var kill = new CancellationTokenSource())
        {
            var killed = run.RunAsync(["create", "--max-rate", "500kB"], kill.Token);
            var list = Path.Combine(run.Folder.Unfinished, "default.parts");
            await cluster.WaitAsync(
                "the first parts", () => Task.FromResult(File.Exists(list) ? new FileInfo(list).Length : 0), static length => length > 300,
                static length => $"{length} bytes");
            var left = run.CopyFolder();
            await kill.CancelAsync();
            Assert.Equal(130, (await killed).ExitCode);
            run.Replace(left);
            mayFinish.SetResult();
        }

        // While it goes on, the datacenter that leads the first shard is lost.
        var leader = (await cluster.LeaderOfAsync(new("default", 0))).Replica;
        var lost = cluster.Silos.Single(silo => leader.EndsWith($"@{silo.Datacenter}", StringComparison.Ordinal));
        var creating = run.DoAsync("create", "--max-rate", "4MB", "--timeout", "60");
        await lost.CrashAsync();
        var told = await creating;
        await stop.CancelAsync();
        await writing;
        Assert.Contains("default: ", told, StringComparison.Ordinal);
        Assert.Contains(" keys were read before", told, StringComparison.Ordinal);
        AssertHasWhatItPromises(run.Newest, writes);

        await lost.StartAsync();
        await cluster.WaitUntilAllRunAsync();
        await run.DoAsync("restore", "--as", "copy", "--timeout", "60");
        var restored = await cluster.Client.ScanAsync("copy", default, TimeSpan.FromMinutes(1))
            .ToDictionaryAsync(static entry => Text(entry.Key), static entry => Text(entry.Value));
        var expected = ExpectedAt(run.Newest.Keyspaces.Single(), writes);
        var doubtful = writes.Where(static write => write.Result is Unknown).Select(static write => write.Key).ToHashSet();
        foreach (var (key, value) in expected.Where(pair => !doubtful.Contains(pair.Key)))
        {
            Assert.True(restored.GetValueOrDefault(key) == value, $"violation: key {key} of the restored keyspace has another value");
        }

        Assert.Empty(restored.Keys.Except(expected.Keys).Except(doubtful));
        Assert.True(expected.Count - doubtful.Count > Keys / 2, $"{doubtful.Count} writes had no answer");

        // A silo's own client has no link that knows the name of the system.
        var backups = new BackupRepository(run.Path) { AssumedClusterId = "not told" };
        var own = await backups.CreateAsync(
            lost.Services.GetRequiredService<IMultiDcClient>(), new() { Keyspaces = ["copy"], RequestTimeout = TimeSpan.FromMinutes(1) });
        Assert.Equal(restored.Count, own.Backup.Keys);
        Assert.Equal(lost.Services.GetRequiredService<IOptions<MultiDcOptions>>().Value.ClusterId, own.Backup.ClusterId);
        Assert.Empty(own.Notices);
        await LoadThroughLossAsync(cluster);
    }

    // The datacenter of a leader is lost while batches are under way.
    private static async Task LoadThroughLossAsync(MultiDcTestCluster cluster)
    {
        var (client, batches) = (InterceptedClient.Around(cluster.Client), 0);
        var leader = await cluster.FindLeaderAsync("default", "row/0");
        client.OnBatch = async (_, send) =>
        {
            var sending = send();
            await (Interlocked.Increment(ref batches) == 8 ? cluster.KillAsync(leader) : Task.CompletedTask);
            return await sending;
        };
        var rows = "key,value\n" + string.Concat(Enumerable.Range(0, 4000).Select(static i => $"row/{i},1\n"));
        var (exitCode, _, error) = await new CommandRun(new()) { OtherClient = client.Proxy, Input = rows }
            .RunAsync("load", "-", "--key", "key", "--value", "value");

        Assert.True(exitCode == 0, error);
        Assert.Single(cluster.Silos, static silo => !silo.IsUp);
        var loaded = cluster.Client.ScanAsync("default", "row/"u8.ToArray(), TimeSpan.FromMinutes(1));
        Assert.Equal(4000, await loaded.CountAsync(static entry => Text(entry.Value) == "1"));
    }

    private static Dictionary<string, string?> ExpectedAt(KeyspaceBackup backup, IEnumerable<Write> writes) => writes
        .Where(write => write.Result is Applied applied && applied.Revision.Value <= RevisionOf(backup, write).Value)
        .GroupBy(static write => write.Key)
        .ToDictionary(static key => key.Key, static key => key.MaxBy(static write => ((Applied)write.Result).Revision)!.Value);

    // What was acknowledged before the moment is in the backup, and what began after it is not.
    private static void AssertHasWhatItPromises(BackupManifest manifest, IEnumerable<Write> writes)
    {
        var backup = manifest.Keyspaces.Single();
        foreach (var write in writes)
        {
            if (write.Result is Applied applied)
            {
                var isIn = applied.Revision.Value <= RevisionOf(backup, write).Value;
                Assert.True(
                    isIn || write.AnsweredAt >= manifest.From,
                    $"violation: {write} was acknowledged before {manifest.From:O} and is missing");
                Assert.True(!isIn || write.BegunAt <= manifest.To, $"violation: {write} began after {manifest.To:O} and is in the backup");
            }
        }
    }

    private static Revision RevisionOf(KeyspaceBackup backup, Write write) =>
        backup.Revisions.RevisionOf(backup.Settings.ShardOf(Encoding.UTF8.GetBytes(write.Key)).Number)!.Value;

    private static async Task WriteOnAsync(IMultiDcClient client, int seed, ConcurrentQueue<Write> writes, CancellationToken stop)
    {
        var random = new Random(seed);
        while (!stop.IsCancellationRequested)
        {
            var value = random.Next(4) == 0 ? null : $"{random.Next()} {Padding.AsSpan(random.Next(Padding.Length))}";
            writes.Enqueue(await WriteAsync(client, $"key/{random.Next(Keys + 100)}", value));
        }
    }

    private static async Task<Write> WriteAsync(IMultiDcClient client, string key, string? value)
    {
        var (begunAt, bytes) = (DateTimeOffset.UtcNow, Encoding.UTF8.GetBytes(key));
        var result = value is null ? await client.DeleteAsync("default", bytes)
            : await client.PutAsync("default", bytes, Encoding.UTF8.GetBytes(value));
        return new(key, value, result, begunAt, DateTimeOffset.UtcNow);
    }

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);

    /// <summary>Keeps a backup from finishing, which would delete the files that the test copies.</summary>
    private sealed class HeldCutClient(IMultiDcClient inner, Task released) : DelegatingMultiDcClient(inner)
    {
        public override async Task<KeyspaceCut> FindCutAsync(
            IEnumerable<string> keyspaces, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            await released.WaitAsync(cancellationToken);
            return await Inner.FindCutAsync(keyspaces, timeout, cancellationToken);
        }

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new HeldCutClient(inner, released);
    }

    private sealed record Write(string Key, string? Value, WriteResult Result, DateTimeOffset BegunAt, DateTimeOffset AnsweredAt)
    {
        public override string ToString() => $"the write of {Key} at revision {(Result as Applied)?.Revision}";
    }
}
