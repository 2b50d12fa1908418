using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Backup.Chains;
using MultiDc.Backup.Stores;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Testing.Cluster;
using static MultiDc.Backup.Tests.Buckets.ChainBench;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>Two silos compete for the lock of backups, with a system and a bucket in memory.</summary>
public sealed class BackupServiceTests
{
    [Fact]
    public async Task A_writer_that_alone_cannot_reach_the_bucket_lets_another_go_on()
    {
        using var locks = new InMemoryMultiDc();
        var (system, bench) = (new BusySystem(TimeProvider.System), new ChainBench());
        await system.CreateKeyspaceAsync("default", 2);
        bench.UseKeys();
        var ring = new MemoryIdentityStore();
        var (cutOff, other) = (new Silo(bench, ring), new Silo(bench, ring));
        using var first = await cutOff.StartAsync(system, locks.Locks.WithoutGuards());
        await UntilAsync("a point", () => StatusOf(first).Keyspaces is [{ HasPoint: true }]);
        using var second = await other.StartAsync(system, locks.Locks.WithoutGuards());

        cutOff.RefusesPuts = true;
        system.Put("default", "key", "late");
        await Poll.UntilAsync(
            "the key in a point", () => FetchNewestAsync(bench.Bucket), static keys => keys.ContainsKey("key"), static _ => "no key",
            TimeSpan.FromMinutes(1));

        cutOff.RefusesPuts = false;
        await UntilAsync("one writer", () => StatusOf(first).IsWriter != StatusOf(second).IsWriter);
        await Task.WhenAll(first.StopAsync(), second.StopAsync());
    }

    [Fact]
    public async Task A_writer_that_cannot_publish_its_claim_releases_the_lock()
    {
        using var locks = new InMemoryMultiDc();
        var system = new BusySystem(TimeProvider.System);
        await system.CreateKeyspaceAsync("default", 1);
        var bench = new ChainBench();
        bench.UseKeys();
        await bench.Bucket.RequireFormatAsync(mayBegin: true, default);
        var ring = new MemoryIdentityStore();
        using var first = await new Silo(bench, ring) { RefusesPuts = true }.StartAsync(system, locks.Locks.WithoutGuards());
        await UntilAsync("the refusal", () => StatusOf(first).Problem?.Contains("denied", StringComparison.Ordinal) == true);

        using var second = await new Silo(bench, ring).StartAsync(system, locks.Locks.WithoutGuards());
        await UntilAsync("a verified point", () => StatusOf(second).Keyspaces is [{ IsVerified: true }]);
        Assert.Empty(StatusOf(second).OtherSystems);
        await Task.WhenAll(first.StopAsync(), second.StopAsync());
    }

    [Fact]
    public async Task Backups_are_written_without_the_keyspace_default_and_the_lock_moves_there_when_it_is_created()
    {
        using var memory = new InMemoryMultiDc();
        await memory.Client.CreateKeyspaceAsync("backup-lock", 1);
        var system = new BusySystem(TimeProvider.System);
        await system.CreateKeyspaceAsync("orders", 1);
        var bench = new ChainBench();
        bench.UseKeys();
        var locks = memory.Locks.WithoutGuards();
        using var silo = await new Silo(bench, new MemoryIdentityStore()).StartAsync(system, locks);
        await UntilAsync(
            "a point of orders", () => StatusOf(silo).Keyspaces.Any(static one => one is { Keyspace: "orders", HasPoint: true }));
        Assert.NotNull(await locks.With(new() { Keyspace = "backup-lock" }).GetHolderAsync("multidc/backup"));
        Assert.Null(await locks.GetHolderAsync("multidc/backup"));

        await system.CreateKeyspaceAsync("default", 1);
        await Poll.UntilAsync(
            "the lock in default", () => locks.GetHolderAsync("multidc/backup"), static holder => holder is not null,
            static _ => "no holder", TimeSpan.FromMinutes(1));
        await silo.StopAsync();
    }

    [Fact]
    public async Task Another_silo_that_holds_the_lock_in_default_excludes_the_writer()
    {
        using var memory = new InMemoryMultiDc();
        await memory.Client.CreateKeyspaceAsync("backup-lock", 1);
        var system = new BusySystem(TimeProvider.System);
        await system.CreateKeyspaceAsync("backup-lock", 1);
        await system.CreateKeyspaceAsync("default", 1);
        var bench = new ChainBench();
        bench.UseKeys();
        var locks = memory.Locks.WithoutGuards();
        var earlier = await locks.With(new() { Keyspace = "default" }).AcquireAsync("multidc/backup");
        using var silo = await new Silo(bench, new MemoryIdentityStore()).StartAsync(system, locks);

        // A silo checks the bucket just before it asks for the lock.
        await UntilAsync("the bucket's format", () => bench.Objects.ContainsKey(Bucket.FormatName));
        Assert.False(StatusOf(silo).IsWriter);
        await earlier.DisposeAsync();
        await UntilAsync("a writer", () => StatusOf(silo).IsWriter);
        Assert.NotNull(await locks.With(new() { Keyspace = "default" }).GetHolderAsync("multidc/backup"));
        Assert.Null(await locks.With(new() { Keyspace = "backup-lock" }).GetHolderAsync("multidc/backup"));
        await silo.StopAsync();
    }

    private static BackupStatus StatusOf(IHost host) => host.Services.GetRequiredService<IBackupReporter>().Status!;

    private static async Task<SortedDictionary<string, string>> FetchNewestAsync(Bucket bucket)
    {
        var chosen = await ChainCatalog.ChooseAsync(bucket, new(), new(null, null, TimeProvider.System), default);
        return (await FetchAsync(bucket, chosen.Points.Single())).Keys;
    }

    private sealed class MemoryIdentityStore : IBackupIdentityStore
    {
        private readonly Lock gate = new();
        private string? record;

        public Task<string?> ReadAsync() => Task.FromResult(Volatile.Read(ref record));

        public Task<bool> TryReplaceAsync(string? expected, string value)
        {
            lock (gate)
            {
                var isExpected = record == expected;
                record = isExpected ? value : record;
                return Task.FromResult(isExpected);
            }
        }
    }

    private sealed class Silo(ChainBench bench, IBackupIdentityStore ring) : IBackupSilo, IBackupStoreProvider, IBackupStore
    {
        public bool RefusesPuts { get; set; }

        public BackupSettings Settings { get; } = new() { To = "s3://tests", Encryption = "none", PointEvery = "20ms" };

        public string ClusterId => "tests";

        public string SpoolFolder => Path.GetTempPath();

        public long? SpareBytes => null;

        public string Scheme => "s3";

        public bool Declares(string keyspace) => false;

        public async Task<IHost> StartAsync(IMultiDcClient client, IMultiDcLocks locks)
        {
            var host = new HostBuilder().ConfigureServices(services => services.AddSingleton(client).AddSingleton(locks).AddSingleton(ring)
                .AddSingleton<IBackupSilo>(this).AddSingleton<IBackupStoreProvider>(this).AddMultiDcBackups()).Build();
            await host.StartAsync();
            return host;
        }

        public IBackupStore Open(BackupAddress address, Func<string, string?> variable) => this;

        public Task PutAsync(string name, byte[] content, CancellationToken cancellationToken) =>
            RefusesPuts ? throw new BackupStoreException(403, "AccessDenied") : bench.PutAsync(name, content, cancellationToken);

        public Task<byte[]?> GetAsync(string name, CancellationToken cancellationToken) => bench.GetAsync(name, cancellationToken);

        public Task<StorePage> ListAsync(string folder, string? continuation, CancellationToken cancellationToken) =>
            bench.ListAsync(folder, continuation, cancellationToken);

        public Task DeleteAsync(string name, CancellationToken cancellationToken) => bench.DeleteAsync(name, cancellationToken);

        void IDisposable.Dispose()
        {
            // The bench outlasts a client.
        }
    }
}
