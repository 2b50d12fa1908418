using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>What a restore of whole keyspaces does to other clients, and to the keys of running processes.</summary>
public sealed class ClosedKeyspaceTests : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(300);
    private static readonly RestoreOptions Overwrite = new() { Overwrite = true };

    private static readonly string[] OfSilos =
    [
        "shop/clusters/{eu}/table", "shop/clusters/{eu}/alive/a", "shop/directory/eu/cart/ada", "shop/owners/{cart/ada}",
        "shop/global/{shop}/settings", "shop/global/{shop}/status/1", $"shop/running/{{shop}}/{Guid.Empty:N}", "shop/ticks",
        "shop/ticks/{cart/ada}/bill", "shop/state/{cart/ada}/cart/holder", "shop/index/workers/by.1",
    ];

    private readonly RacingClient.Moments moments = new();
    private readonly BusySystem system = new(TimeProvider.System);
    private readonly TestBackups backups;

    public ClosedKeyspaceTests() => backups = new(new RacingClient(system, moments));

    public async Task InitializeAsync()
    {
        foreach (var name in (string[])["carts", "orders"])
        {
            await system.CreateKeyspaceAsync(name, 1);
            system.Put(name, "key", "saved");
        }
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => backups.Dispose();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Clients_get_NotReady_until_the_keyspace_is_whole_but_keep_their_locks(bool exists)
    {
        await BackUpAndDamageAsync();
        await (exists ? Task.CompletedTask : system.DropKeyspaceAsync("carts"));
        var (paused, resumed) = (new TaskCompletionSource(), new TaskCompletionSource());
        moments.BeforeFirstWrite("carts", () =>
        {
            paused.SetResult();
            return resumed.Task;
        });
        var restoring = backups.RestoreAsync(Overwrite);
        await Task.WhenAny(paused.Task, restoring);

        await Task.WhenAll(RequireClosedAsync("carts"), RequireClosedAsync("orders"));
        var locks = new Client.Locks.MultiDcLocks(system, TimeProvider.System, Random.Shared.NextDouble);
        await using var held = await locks.AcquireAsync("carts", "job", TimeSpan.FromMinutes(1));
        await system.Keyspace("carts").PutAsync("shop/clusters/{eu}/table", "1:{}");
        var waiting = system.Keyspace("carts").GetStringAsync("key");
        resumed.SetResult();
        await restoring;

        Assert.Equal(("saved", "saved"), (await waiting, await system.Keyspace("orders").GetStringAsync("key")));
        Assert.Equal(3, system.StateOf("carts").Count);
    }

    [Fact]
    public async Task A_failure_leaves_closed_only_what_it_has_begun_to_write_until_an_operator_gives_it_up()
    {
        await BackUpAndDamageAsync();
        moments.OnWrite = static (_, _, _) => throw new IOException("cut");

        var failure = await FailsAsync(BackupError.Unexpected, backups.RestoreAsync(Overwrite));

        Assert.Contains("multidc keyspace alter carts --end-restore", failure.Message);
        await RequireClosedAsync("carts");
        Assert.Equal("damaged", await system.Keyspace("orders").GetStringAsync("key"));
        await system.AlterKeyspaceAsync("carts", new() { EndsRestore = true });
        Assert.Equal("damaged", await system.Keyspace("carts").GetStringAsync("key"));
    }

    [Fact]
    public async Task A_restore_that_another_one_has_overtaken_writes_nothing_more()
    {
        await BackUpAndDamageAsync();
        var options = new RestoreOptions { Overwrite = true, Keyspaces = ["carts"], RequestTimeout = Short };
        var (paused, resumed) = (new TaskCompletionSource(), new TaskCompletionSource());
        moments.BeforeFirstWrite("carts", () =>
        {
            paused.SetResult();
            return resumed.Task;
        });
        var frozen = backups.RestoreAsync(options);
        await Task.WhenAny(paused.Task, frozen);

        await backups.Repository.RestoreAsync(system, Overwrite);
        await system.Keyspace("carts").PutAsync("key", "later");
        resumed.SetResult();

        await Assert.ThrowsAsync<BackupException>(() => frozen);
        Assert.Equal("later", await system.Keyspace("carts").GetStringAsync("key"));
    }

    [Fact]
    public async Task Silos_of_the_previous_release_would_not_close_the_keyspace_so_nothing_is_restored()
    {
        await BackUpAndDamageAsync();
        system.Protocol = SiloProtocol.Minimum;

        Assert.Contains(SiloProtocol.MinimumRelease, (await FailsAsync(BackupError.Rejected, backups.RestoreAsync(Overwrite))).Message);
        Assert.Equal("damaged", await system.Keyspace("carts").GetStringAsync("key"));
    }

    [Fact]
    public async Task The_keys_of_running_silos_are_neither_written_nor_deleted()
    {
        Array.ForEach(OfSilos, key => system.Put("carts", key, "1:{\"saved\":1}"));
        await backups.CreateAsync();
        Array.ForEach(OfSilos, key => system.Put("carts", key, "1:{}"));
        Array.ForEach(OfSilos, key => system.Put("orders", key, "1:{}"));
        system.Put("orders", "leader", "me", system.Grant("orders", "leader", TimeSpan.FromHours(1)));
        var (carts, orders) = (system.StateOf("carts"), system.StateOf("orders"));

        await backups.RestoreAsync(Overwrite);
        await backups.RestoreAsync(new() { Keyspaces = ["carts"], NewName = "copy" });

        Assert.Equal(carts, system.StateOf("carts"));
        Assert.Equal(orders, system.StateOf("orders"));
        Assert.Equal(["key"], system.StateOf("copy").Keys);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Consuls_sessions_and_locks_stay_as_they_are(bool isMissingOnly)
    {
        const string Record = """{"format":1,"name":"a"}""";
        await system.CreateKeyspaceAsync(new KeyspaceDescriptor("registry", 1, default) { Purpose = KeyspacePurpose.Consul });
        var consul = system.Keyspace("registry");
        await Task.WhenAll(consul.PutAsync("session/1", Record), consul.PutAsync("lock/old", Record), consul.PutAsync("kv/old", Held(1)));
        await backups.CreateAsync(new() { Keyspaces = ["registry"] });
        await Task.WhenAll(consul.DeleteAsync("session/1"), consul.DeleteAsync("lock/old"), consul.DeleteAsync("kv/old"));
        await Task.WhenAll(consul.PutAsync("session/2", Record), consul.PutAsync("lock/new", Record), consul.PutAsync("kv/new", Held(2)));

        await (isMissingOnly ? backups.RestoreMissingAsync() : (Task)backups.RestoreAsync(Overwrite));

        Assert.Equal(["kv/new", "lock/new", "session/2"], await consul.ScanAsync("").Select(static one => one.KeyText())
            .Where(static key => key != "kv/old").ToArrayAsync());
        Assert.Equal(isMissingOnly ? null : Held(0), (await consul.GetEntryAsync("kv/old"))?.Value.ToArray());

        static byte[] Held(byte session) => [0xC0, 0x4B, 0x56, 1, .. new byte[31], session, 42];
    }

    [Fact]
    public async Task An_application_that_is_newer_than_the_backup_is_found_behind_many_keys()
    {
        await backups.CreateAsync();
        for (var i = 0; i < 6000; i++)
        {
            system.Put("orders", $"a/{i}/b", "");
        }

        system.Put("orders", "shop/state/{cart/ada}/cart", "1:{}");
        system.Put("carts", "key", "damaged");
        Renew();

        var restoring = backups.RestoreAsync(Overwrite);
        while (await Task.WhenAny(restoring, Task.Delay(100)) != restoring)
        {
            Renew();
        }

        var refusal = await FailsAsync(BackupError.Rejected, restoring);

        Assert.Matches("'shop' is running.*'eu'.*'cart', which is not global", refusal.Message);
        Assert.Equal("damaged", await system.Keyspace("carts").GetStringAsync("key"));

        void Renew() => system.Put("orders", $"shop/running/{{shop}}/{Guid.Empty:N}", """1:{"cluster":"eu","unmarked":["cart"]}""");
    }

    [Fact]
    public async Task A_request_to_close_that_arrives_after_the_restore_changes_nothing()
    {
        using var store = new InMemoryMultiDc();
        List<KeyspaceChange> changes = [];
        using var own = new TestBackups(new RecordingClient(store.Client, changes));
        await store.Client.Keyspace("default").PutAsync("key", "saved");
        await own.CreateAsync();
        await own.RestoreAsync(Overwrite);

        await store.Client.AlterKeyspaceAsync("default", changes.First(static one => one is { Restore: not null, EndsRestore: false }));

        Assert.Equal("saved", await store.Client.Keyspace("default").WithTimeout(Short).GetStringAsync("key"));
    }

    [Fact]
    public async Task A_keyspace_with_a_lease_is_not_replaced_to_raise_its_revisions()
    {
        for (var i = 0; i < 20; i++)
        {
            system.Put("carts", "key", "saved");
        }

        await backups.CreateAsync();
        system.Put("orders", "leader", "me", system.Grant("orders", "leader", TimeSpan.FromHours(1)));

        var refusal = await FailsAsync(
            BackupError.Rejected, backups.RestoreAsync(new() { Overwrite = true, Keyspaces = ["carts"], NewName = "orders" }));

        Assert.Contains("running processes", refusal.Message);
        Assert.Equal("me", await system.Keyspace("orders").GetStringAsync("leader"));
    }

    [Theory]
    [InlineData(RejectionReason.Unavailable, "shop/state/{cart/ada}/cart", false, true)]
    [InlineData(RejectionReason.AccessDenied, "shop/state/{cart/ada}/cart", false, true)]
    [InlineData(RejectionReason.AccessDenied, "shop/state/{cart/ada}/cart", true, false)]
    [InlineData(RejectionReason.AccessDenied, "shop/ordinary/key", false, false)]
    public async Task Grains_are_not_restored_while_their_silos_could_be_in_an_unreadable_keyspace(
        RejectionReason reason, string key, bool hasSettings, bool isRefused)
    {
        using var store = new InMemoryMultiDc();
        var faults = new ClientFaults();
        using var own = new TestBackups(new TestingHost.InMemory.FaultyClient(store.RealClient, faults));
        var keyspace = store.Client.Keyspace("default");
        await keyspace.PutAsync(key, "1:{}");
        await own.CreateAsync();
        await keyspace.PutAsync(key, "1:{\"later\":1}");
        await (hasSettings ? keyspace.PutAsync("shop/global/{shop}/settings", "1:{}") : Task.CompletedTask);
        await store.Client.CreateKeyspaceAsync("other", 1);
        faults.OnRead = (name, _) => name == "other" ? reason : null;

        var failure = await Record.ExceptionAsync(() => own.RestoreAsync(new() { Overwrite = true, RequestTimeout = Short }));

        Assert.Matches(isRefused ? "may be running.*'other'" : "^$", failure?.Message ?? "");
        Assert.Equal(isRefused, await keyspace.GetStringAsync(key) != "1:{}");
    }

    [Theory]
    [InlineData("shop/owners/{cart/ada}", "1:{}", true)]
    [InlineData("shop/clusters/{eu}/table", "1:{}", true)]
    [InlineData("shop/clusters/{eu}/alive/a", "1:7", true)]
    [InlineData("shop/directory/eu/cart/ada", "1:{}", true)]
    [InlineData("fleet/owners/{42}/name", "1:{}", false)]
    [InlineData("ops/clusters/{eu}/config", "1:{}", false)]
    [InlineData("fleet/owners/{42}", "ada", false)]
    [InlineData("files/directory/a/b/c", "text", false)]
    public void Only_the_records_of_silos_are_written_during_a_restore(string key, string value, bool isServed)
    {
        var closed = new KeyspaceDescriptor("orders", 1, [new("dc1")]) { Restore = "7" };
        WriteOperation[] writes = [Do.Put(key, value), BatchOperation.Of(null, [Do.Put(key, value)])];

        Assert.All(writes, write => Assert.Equal(isServed, RestoreGate.FindRefusal(closed, write) is null));
    }

    [Fact]
    public void A_backup_can_end_its_pause_during_a_restore_but_not_begin_one()
    {
        var closed = new KeyspaceDescriptor("orders", 1, [new("dc1")]) { Restore = "7" };
        var scan = new ScanRequest(default, null, 1, Short);

        Assert.Null(RestoreGate.FindRefusal(closed, scan with { Cut = CutStep.Resume }));
        Assert.NotNull(RestoreGate.FindRefusal(closed, scan with { Cut = CutStep.Pause }));
    }

    [Fact]
    [Trait("Check", "true")]
    public void The_ring_keeps_the_restore_in_an_optional_member()
    {
        var ring = RingSnapshot.Empty.WithKeyspace(new("orders", 1, [new("dc1")])).WithChange("orders", new() { Restore = "7" });

        var stored = RingSnapshotJson.Serialize(ring);

        Assert.EndsWith(""","restore":"7"}]}""", System.Text.Encoding.UTF8.GetString(stored));
        Assert.Equal("7", RingSnapshotJson.Deserialize(stored).Keyspaces[0].Restore);
        Assert.Same(ring, ring.WithChange("orders", new() { Restore = "6", EndsRestore = true }));
    }

    private async Task BackUpAndDamageAsync()
    {
        await backups.CreateAsync();
        system.Put("carts", "key", "damaged");
        system.Put("orders", "key", "damaged");
    }

    private async Task RequireClosedAsync(string name)
    {
        var keyspace = system.Keyspace(name).WithTimeout(Short);
        Task[] requests =
        [
            keyspace.GetStringAsync("key"), keyspace.PutAsync("other", "theirs"), keyspace.ScanAsync("").ToArrayAsync().AsTask(),
            keyspace.BatchAsync([Do.Put("shop/owners/{a}", "1:{}"), Do.Put("{a}", "theirs")]),
        ];
        foreach (var request in requests)
        {
            Assert.Equal(RejectionReason.NotReady, (await Assert.ThrowsAnyAsync<MultiDcRejectedException>(() => request)).Reason);
        }
    }

    private sealed class RecordingClient(IMultiDcClient inner, List<KeyspaceChange> changes) : DelegatingMultiDcClient(inner)
    {
        public override Task<WriteResult> AlterKeyspaceAsync(
            string keyspace, KeyspaceChange change, CancellationToken cancellationToken = default)
        {
            changes.Add(change);
            return Inner.AlterKeyspaceAsync(keyspace, change, cancellationToken);
        }

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new RecordingClient(inner, changes);
    }
}
