using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>What a restore of whole keyspaces does to other clients, and to the keys of running processes.</summary>
public sealed class ClosedKeyspaceTests : IAsyncLifetime, IDisposable
{
    private const string State = "shop/state/{cart/ada}/cart";
    private const string PlainSilo = "shop/running/{shop}/00000000000000000000000000000000";
    private const string PlainRecord = """1:{"cluster":"eu","unmarked":["cart"]}""";

    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(300);
    private static readonly RestoreOptions Overwrite = new() { Overwrite = true };

    private static readonly string[] OfSilos =
    [
        "shop/clusters/{eu}/table", "shop/clusters/{eu}/alive/a", "shop/directory/eu/cart/ada", "shop/owners/{cart/ada}",
        "shop/global/{shop}/settings", "shop/global/{shop}/status/1", $"shop/running/{{shop}}/{Guid.Empty:N}", "shop/ticks",
        "shop/ticks/{cart/ada}/bill", "shop/state/{cart/ada}/cart/holder", "shop/index/workers/by.1", "shop/discarded/{shop}/7/0",
    ];

    // The revisions of a keyspace begin at the clock. It stands still, so all keyspaces begin with the same one.
    private readonly FakeTimeProvider time = new(new(2026, 12, 22, 14, 0, 0, TimeSpan.Zero));
    private readonly RacingClient.Moments moments = new();
    private readonly BusySystem system;
    private readonly TestBackups backups;

    public ClosedKeyspaceTests()
    {
        system = new(time);
        backups = new(new RacingClient(system, moments), time);
    }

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

    [Theory]
    [InlineData(true, "The keyspace is open to clients and partly restored")]
    [InlineData(false, "another restore has taken it over")]
    public async Task A_restore_that_somebody_ends_stops_without_waiting_for_its_timeout(bool isGivenUp, string state)
    {
        await BackUpAndDamageAsync();
        KeyspaceChange end = isGivenUp ? new() { EndsRestore = true } : new() { Restore = "7" };
        moments.BeforeFirstWrite("carts", () => system.AlterKeyspaceAsync("carts", end));
        using var stop = new CancellationTokenSource(MultiDcTestCluster.Patience);

        var restoring = new BackupRepository(backups.Path)
            .RestoreAsync(new RacingClient(system, moments), Overwrite with { RequestTimeout = TimeSpan.FromDays(1) }, stop.Token);

        var failure = await FailsAsync(BackupError.Rejected, restoring);
        Assert.Contains(state, failure.Message);
        Assert.DoesNotContain("--end-restore", failure.Message);
        Assert.Equal("damaged", system.StateOf("carts")["key"]);
        Assert.Equal("damaged", await system.Keyspace("orders").GetStringAsync("key"));
    }

    [Fact]
    public async Task A_write_that_fails_after_the_restore_was_given_up_does_not_call_the_keyspace_closed()
    {
        await BackUpAndDamageAsync();
        moments.OnWrite = async (keyspace, _, _) =>
        {
            await system.AlterKeyspaceAsync(keyspace, new() { EndsRestore = true });
            return new Rejected(RejectionReason.AccessDenied, "refused");
        };

        Assert.Contains("is open to clients", (await FailsAsync(BackupError.Rejected, backups.RestoreAsync(Overwrite))).Message);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_a_named_backup_takes_over_the_restore_of_another(bool isResumed)
    {
        await BackUpAndDamageAsync();
        var begun = backups.Newest.Id;
        await backups.CreateAsync();
        moments.OnWrite = static (_, _, _) => throw new IOException("cut");
        await FailsAsync(BackupError.Unexpected, backups.RestoreAsync(Overwrite with { BackupId = begun }));
        moments.OnWrite = static (_, _, send) => send();

        var refusal = await FailsAsync(BackupError.Rejected, backups.RestoreAsync(Overwrite));

        Assert.Contains($"rerun the call with BackupId {begun}.", refusal.Message);
        await backups.RestoreAsync(Overwrite with { BackupId = isResumed ? begun : backups.Newest.Id });
        Assert.Equal(isResumed ? "saved" : "damaged", await system.Keyspace("carts").GetStringAsync("key"));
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
        system.Put("orders", PlainSilo, PlainRecord);

        var restoring = RenewDuringAsync(backups.RestoreAsync(Overwrite), () => system.Keyspace("orders").PutAsync(PlainSilo, PlainRecord));
        var refusal = await FailsAsync(BackupError.Rejected, restoring);

        Assert.Matches("'shop' is running.*'eu'.*'cart', which is not global", refusal.Message);
        Assert.Equal("damaged", await system.Keyspace("carts").GetStringAsync("key"));
    }

    [Fact]
    public async Task A_running_silo_is_not_taken_for_dead_because_its_record_is_read_slowly()
    {
        var faults = new ClientFaults();
        using var store = new InMemoryMultiDc();
        using var own = new TestBackups(store.CreateClient(faults), time);
        var keyspace = store.Client.Keyspace("default");
        await Task.WhenAll(keyspace.PutAsync(State, "1:{}"), keyspace.PutAsync(PlainSilo, PlainRecord));
        await own.CreateAsync();
        var reads = 0;
        faults.OnRead = (_, key) =>
        {
            var isFirst = key.Span.StartsWith("shop/running/"u8) && Interlocked.Increment(ref reads) == 1;
            time.Advance(TimeSpan.FromMinutes(isFirst ? 1 : 0));
            return null;
        };

        var restoring = RenewDuringAsync(own.RestoreAsync(Overwrite), () => keyspace.PutAsync(PlainSilo, PlainRecord));

        Assert.Contains("which is not global", (await FailsAsync(BackupError.Rejected, restoring)).Message);
    }

    [Theory]
    [InlineData("carts", 3, 80, true)]
    [InlineData("members", 3, 80, true)]
    [InlineData("carts", 3, 100, false)]
    [InlineData("carts", 6, 0, false)]
    public async Task A_silo_without_a_record_is_found_by_its_heartbeat(string keyspace, int status, int silentSeconds, bool isRefused)
    {
        await system.CreateKeyspaceAsync(new KeyspaceDescriptor("members", 1, default) { Purpose = KeyspacePurpose.Membership });
        system.Put("carts", State, "1:{}");
        await BackUpAndDamageAsync();
        var row = $$"""{"silo":"10.0.0.1:1@7","status":{{status}},"aliveTime":"2026-01-31T11:00:00Z"}""";
        system.Put(keyspace, "shop/clusters/{eu}/table", $$"""1:{"version":1,"members":[{{row}}]}""");
        system.Put(keyspace, "shop/clusters/{eu}/alive/10.0.0.1:1@7", $"1:\"{time.GetUtcNow().UtcDateTime:O}\"");
        time.Advance(TimeSpan.FromSeconds(silentSeconds));

        var failure = await Record.ExceptionAsync(() => backups.RestoreAsync(Overwrite));

        Assert.Matches(isRefused ? "'shop' is running.*10.0.0.1:1@7 of cluster 'eu'" : "^$", failure?.Message ?? "");
        Assert.Equal(isRefused ? "damaged" : "saved", await system.Keyspace("carts").GetStringAsync("key"));
    }

    [Fact]
    public async Task A_backup_names_the_keyspace_that_is_being_restored_and_works_afterward()
    {
        await BackUpAndDamageAsync();
        await system.AlterKeyspaceAsync("orders", new() { Restore = "7" });

        var failure = await FailsAsync(BackupError.Unavailable, backups.CreateAsync());

        Assert.Contains("'orders' is being restored, so it cannot be backed up", failure.Message);
        Assert.Equal(["carts"], (await backups.CreateAsync(new() { Keyspaces = ["carts"] })).Backup.Keyspaces);
        await system.AlterKeyspaceAsync("orders", new() { EndsRestore = true });
        Assert.Equal(["carts", "orders"], (await backups.CreateAsync()).Backup.Keyspaces);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_request_to_close_that_arrives_after_the_restore_changes_nothing(bool hasFailedTheRestore)
    {
        using var store = new InMemoryMultiDc();
        List<KeyspaceChange> closes = [];
        using var own = new TestBackups(new RecordingClient(store.Client, closes, delaysCloses: hasFailedTheRestore));
        await store.Client.Keyspace("default").PutAsync("key", "saved");
        await own.CreateAsync();
        var restoring = own.RestoreAsync(Overwrite);
        await (hasFailedTheRestore ? FailsAsync(BackupError.UnknownOutcome, restoring) : (Task)restoring);

        await store.Client.AlterKeyspaceAsync("default", closes[0]);

        Assert.False(Assert.Single((await store.Client.ListKeyspacesAsync())!).IsRestoring);
        Assert.Equal("saved", await store.Client.Keyspace("default").GetStringAsync("key"));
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

        var failure = await Record.ExceptionAsync(() => own.RestoreAsync(Overwrite));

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
    [InlineData("shop/directory/eu/very.long%%AB12", "1:{}", true)]
    [InlineData("shop/ticks/{cart/ada}/bill", "1:{}", false)]
    public void Only_the_records_of_silos_are_written_during_a_restore(string key, string value, bool isServed)
    {
        var closed = new KeyspaceDescriptor("orders", 1, [new("dc1")]) { Restore = "7" };
        WriteOperation[] writes = [Do.Put(key, value), BatchOperation.Of(null, [Do.Put(key, value)])];

        Assert.All(writes, write => Assert.Equal(isServed, RestoreGate.FindRefusal(closed, write) is null));
    }

    [Fact]
    public async Task Keys_that_only_resemble_the_records_of_silos_are_restored()
    {
        string[] similar = ["fleet/owners/{42}/name", "ops/clusters/{eu}/config", "race/running/{7}/time", "a/directory/b/c/d/e"];
        Array.ForEach(similar, key => system.Put("carts", key, "1:{}"));
        await backups.CreateAsync();
        Array.ForEach(similar, key => system.Put("carts", key, null));

        await backups.RestoreAsync(Overwrite);

        Assert.Equivalent(similar.Append("key"), system.StateOf("carts").Keys, strict: true);
    }

    [Fact]
    public async Task The_size_of_a_semaphore_is_served_during_a_restore_so_it_comes_back_only_if_it_is_missing()
    {
        system.Put("carts", "multidc.semaphore/{lost}", "1");
        system.Put("carts", "multidc.semaphore/{changed}", "1");
        await backups.CreateAsync();
        system.Put("carts", "multidc.semaphore/{lost}", null);
        system.Put("carts", "multidc.semaphore/{changed}", "2");
        system.Put("carts", "multidc.semaphore/{new}", "3");

        await backups.RestoreAsync(Overwrite);

        Assert.Equal(["saved", "2", "1", "3"], system.StateOf("carts").Values);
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

    [Theory]
    [Trait("Check", "true")]
    [InlineData("2026-12-22T14-00-00.025Z", null, "00000000000000000000000000000000::2026-12-22T14-00-00.025Z")]
    [InlineData("kept:1", "orders", "00000000000000000000000000000000:orders:kept:1")]
    public void The_id_of_a_restore_keeps_its_format(string backup, string? keyspace, string id)
    {
        var source = new RestoreSource(backup, keyspace);

        Assert.Equal(id, source.ToRestoreId(Guid.Empty));
        Assert.Equal(source, RestoreSource.Of(id));
    }

    // Time passes only together with renewals, as for a silo that runs.
    private async Task RenewDuringAsync(Task restoring, Func<Task> renew)
    {
        while (await Task.WhenAny(restoring, Task.Delay(20)) != restoring)
        {
            await renew();
            time.Advance(TimeSpan.FromSeconds(1));
        }

        await restoring;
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
        Func<Task>[] requests =
        [
            () => keyspace.GetStringAsync("key"),
            () => keyspace.PutAsync("other", "theirs"),
            () => keyspace.ScanAsync("").ToArrayAsync().AsTask(),
            () => keyspace.BatchAsync([Do.Put("shop/owners/{a}", "1:{}"), Do.Put("{a}", "theirs")]),
        ];

        // A busy machine can turn a refusal into a timeout, but never into an answer.
        await Task.WhenAll(requests.Select(request => Poll.UntilAsync(
            $"a refusal by {name}", () => Assert.ThrowsAnyAsync<MultiDcException>(request),
            static failure => failure is MultiDcRejectedException { Reason: RejectionReason.NotReady }, static failure => $"{failure}",
            MultiDcTestCluster.Patience)));
    }

    private sealed class RecordingClient(IMultiDcClient inner, List<KeyspaceChange> closes, bool delaysCloses)
        : DelegatingMultiDcClient(inner)
    {
        public override async Task<WriteResult> AlterKeyspaceAsync(
            string keyspace, KeyspaceChange change, CancellationToken cancellationToken = default)
        {
            if (change is { Restore: not null, EndsRestore: false })
            {
                closes.Add(change);
                if (delaysCloses)
                {
                    return new Unknown("no answer");
                }
            }

            return await Inner.AlterKeyspaceAsync(keyspace, change, cancellationToken);
        }

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new RecordingClient(inner, closes, delaysCloses);
    }
}
