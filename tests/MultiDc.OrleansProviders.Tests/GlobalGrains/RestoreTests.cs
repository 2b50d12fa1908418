using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup;
using MultiDc.Backup.Exclusion;
using MultiDc.Backup.Undelete;
using MultiDc.Client.Locks;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Restores under the running clusters of a <see cref="World"/>, whose membership is in the restored keyspace too.</summary>
[Trait("Tier", "cluster")]
public sealed class RestoreTests(World world) : IClassFixture<World>, IDisposable
{
    private static readonly ApplicationKeys Keys = new("app");
    private static readonly string[] Callers = ["eu", "eu2", "us", "client"];

    private readonly TemporaryFolder folder = new();
    private readonly string key = $"us/{Guid.NewGuid():N}";

    public enum Kind
    {
        Overwrite,
        MissingOnly,
        Grain,
    }

    public static TheoryData<Kind> Kinds => [.. Enum.GetValues<Kind>()];

    private BackupRepository Backups => new(folder.Path);

    private GrainId Id => Tally("us").GetGrainId();

    public void Dispose() => folder.Dispose();

    [Theory, MemberData(nameof(Kinds))]
    public async Task The_next_call_returns_the_restored_state_in_every_cluster(Kind kind)
    {
        await BackUpAndDamageAsync(kind);
        await Tally("eu").AddWhenDeactivatedAsync();
        var leases = world["eu"].Services.GetRequiredService<LocalSilo>().View.Silos.Keys.Order().ToArray();
        var bystander = await Tally("eu", "bystander").DescribeAsync();

        await RestoreAsync(kind);

        await RequireRestoredAsync();
        Assert.Equal(2, await Tally("eu").AddAsync());
        Assert.Equal(leases, (await world.Orders.ReadAsync(default)).Silos.Keys.Order());
        Assert.Equal(kind != Kind.Overwrite, bystander == await Tally("eu", "bystander").DescribeAsync());
    }

    [Fact]
    public async Task If_too_many_states_are_missing_to_name_their_grains_only_those_grains_lose_their_memory()
    {
        string[] many = [.. Enumerable.Range(0, 300).Select(number => Keys.State(GrainId.Create("tally", $"{number:D300}"), "tally"))];
        await Task.WhenAll(many.Select(state => world.Keyspace.PutAsync(state, "1:1")));

        // The backup has 2, because an empty grain would save 1.
        await Tally("eu").AddAsync();
        await BackUpAndDamageAsync(Kind.MissingOnly);
        await Task.WhenAll(many.Select(state => world.Keyspace.DeleteAsync(state)));
        await Task.WhenAll(Tally("eu").AddWhenDeactivatedAsync(), Tally("eu", "bystander").AddWhenDeactivatedAsync());

        await RestoreAsync(Kind.MissingOnly);

        Assert.Equal(2, await Tally("eu").GetAsync());
        Assert.Equal(1, await Tally("eu", "bystander").GetAsync());
        Assert.Equal(0, await world.Keyspace.CountAsync("app/discarded/"));
    }

    [Fact]
    public async Task A_silo_without_a_record_is_found_by_its_membership_or_at_least_cannot_overwrite_the_restored_state()
    {
        using var store = new InMemoryMultiDc();
        var denial = WriteFault.Reject(RejectionReason.AccessDenied);
        var faults = new ClientFaults { OnWrite = (_, write) => write.Key.Span.StartsWith("app/running/"u8) ? denial : null };
        await using var host = await Silos.AppHost.StartAsync(builder => builder.UseOrleans(silo =>
        {
            builder.Configuration.AddCommandLine(["MultiDc:Application=app"]);
            silo.Services.AddSingleton(store.CreateClient(faults)).AddSingleton(new Notes());
            World.KeepClasses(silo, typeof(TallyGrain));
            silo.UseMultiDcClustering().AddMultiDcGrainStorageAsDefault();
        }));
        var tally = host.Grains.GetGrain<ITallyGrain>("ada");
        await tally.AddAsync();
        await Backups.CreateAsync(store.Client);
        await tally.AddAsync();

        var now = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var backups = new BackupRepository(folder.Path, now);
        var refusal = await Assert.ThrowsAsync<BackupException>(() => backups.RestoreAsync(store.Client, new() { Overwrite = true }));
        Assert.Contains("does not say which grains it has", refusal.Message);

        // It now looks like a silo that has been frozen for long.
        now.Advance(TimeSpan.FromDays(1));
        await backups.RestoreAsync(store.Client, new() { Overwrite = true });
        await Assert.ThrowsAsync<InconsistentStateException>(tally.AddAsync);
        Assert.Equal(1, await tally.GetAsync());
    }

    [Theory, MemberData(nameof(Kinds))]
    public async Task Calls_wait_for_a_restore_that_waits_for_a_frozen_silo(Kind kind)
    {
        await BackUpAndDamageAsync(kind);
        await using var frozen = await StartSilentSiloAsync(keyspaces: []);
        var claim = Keys.Owner(Tally("us", "frozen").GetGrainId());
        await world.Keyspace.PutAsync(claim, StoredValue.OfJson(new Claim("frozen", Guid.NewGuid())));

        var restoring = RestoreAsync(kind);
        await world.UntilAsync(async () => restoring.IsCompleted || await AreAllRealSilosHoldingAsync());
        Task<int>[] calls = [.. Callers.Select(caller => Tally(caller).GetAsync())];
        await Task.Delay(300);
        Assert.DoesNotContain(calls.Append(restoring), static task => task.IsCompleted);
        await frozen.DisposeAsync();
        await restoring;

        Assert.All(await Task.WhenAll(calls), static count => Assert.Equal(1, count));
        Assert.Equal(kind == Kind.Overwrite, await world.Keyspace.GetEntryAsync(claim) is null);
    }

    [Theory]
    [InlineData(Kind.Overwrite, null, "runs release 0.6.0")]
    [InlineData(Kind.Grain, null, "runs release 0.6.0")]
    [InlineData(Kind.Overwrite, "near", "'near', which is not global")]
    [InlineData(Kind.MissingOnly, "tally", "'tally', which is not global")]
    public async Task A_silo_that_cannot_hold_the_grains_makes_the_restore_change_nothing(Kind kind, string? localType, string message)
    {
        await BackUpAndDamageAsync(kind);
        var before = await Tally("us").DescribeAsync();
        var stored = await world.Keyspace.GetEntryAsync(Keys.State(Id, "tally"));
        await using var silo = await StartSilentSiloAsync(localType is null ? null : new() { ["default"] = [localType] });

        var refusal = await Assert.ThrowsAsync<BackupException>(() => RestoreAsync(kind));

        Assert.Equal(BackupError.Rejected, refusal.Error);
        Assert.Contains(message, refusal.Message);
        Assert.Equal(before, await Tally("us").DescribeAsync());
        Assert.Equal(stored?.ModifyRevision, (await world.Keyspace.GetEntryAsync(Keys.State(Id, "tally")))?.ModifyRevision);
    }

    [Fact]
    public async Task Grains_that_hang_are_cut_off_and_no_cached_read_survives()
    {
        await BackUpAndDamageAsync(Kind.Overwrite);
        var (cached, closing) = (Price("us", "cached"), Price("us", "closing"));
        await Task.WhenAll(cached.SetAsync(7), closing.CloseWhenDeactivatedAsync());
        Assert.Equal("7", (await Price("eu", "cached").QuoteAsync("EUR"))[0]);
        var hanging = Tally("us").WaitAsync(default);
        await world.UntilAsync(() => world.Notes[key, "waits"] == 1);

        await RestoreAsync(Kind.Overwrite);

        await Assert.ThrowsAsync<GlobalGrainOutcomeUnknownException>(() => hanging);
        await RequireRestoredAsync();
        Assert.Equal("0", (await Price("eu", "cached").QuoteAsync("EUR"))[0]);
        world.Notes.GateOf(key).SetResult();
        world.Notes.GateOf($"{key}closing"["us/".Length..]).SetResult();
        Assert.Equal("0", (await closing.QuoteAsync("EUR"))[0]);

        IPriceGrain Price(string caller, string name) => world[caller].Grains.GetGrain<IPriceGrain>(key + name);
    }

    [Fact]
    public async Task A_call_that_a_held_grain_began_before_the_restore_does_not_run_after_it()
    {
        await BackUpAndDamageAsync(Kind.Overwrite);
        var calling = Tally("us", "payer").AddToLaterAsync(Tally("us"), 0);
        await world.UntilAsync(() => world.Notes[$"{key}payer", "waits"] == 1);
        var silo = world["us"].Services.GetRequiredService<LocalSilo>();

        // The silo closes the hold after it has cut the payer off. So the payer's call finds the payee held.
        var restoring = RestoreAsync(Kind.Overwrite);
        await world.UntilAsync(() => restoring.IsCompleted || silo.State.IsClosedByHold(Id));
        world.Notes.GateOf($"{key}payer").SetResult();
        await restoring;

        await Assert.ThrowsAnyAsync<Exception>(() => calling);
        await Task.Delay(1000);
        await RequireRestoredAsync();
    }

    [Fact]
    public async Task The_grains_of_a_restore_that_has_died_continue_when_its_hold_expires()
    {
        await BackUpAndDamageAsync(Kind.Grain);
        var before = await Tally("us").DescribeAsync();

        await world.Keyspace.BatchAsync([Do.PutBytes($"{Keys.AllHolds}dead", HeldGrains.All.ToValue(), TimeSpan.FromSeconds(4))]);
        await world.UntilAsync(async () => await world.Orders.LocateAsync(Id, default) is null);

        Assert.Equal(3, await Tally("eu").GetAsync());
        Assert.NotEqual(before, await Tally("us").DescribeAsync());
    }

    [Fact]
    public async Task A_restored_reminder_ticks_without_waiting_for_the_next_refresh()
    {
        await using var silo = await RemindedSilo.StartAsync();
        var tally = silo.Host.Grains.GetGrain<ITallyGrain>("ada");
        await tally.RemindAsync();
        await Backups.CreateAsync(silo.Store.Client);
        await tally.AddAsync();
        await world.UntilAsync(async () => await silo.Store.Client.Keyspace("default").CountAsync(Keys.AllReminders) == 0);
        var ticks = silo.Ticks;

        await Backups.RestoreAsync(silo.Store.Client, new() { Overwrite = true });

        await world.UntilAsync(() => silo.Ticks > ticks + 1);
    }

    [Theory]
    [InlineData("cart/ada", "cart", true)]
    [InlineData("cart/ada", "car", false)]
    [InlineData("cart/ada", "carts", false)]
    [InlineData("box`1[[int]]/a", "box`1", true)]
    [InlineData("shop%2Fcart/a", "shop/cart", true)]
    [InlineData("very.long%%AB12", "very.long.name", true)]
    public void A_hold_knows_the_types_of_its_grains(string id, string type, bool expected) =>
        Assert.Equal(expected, HeldGrains.Of([id], []).HasType(type));

    [Fact]
    public void A_hold_of_many_grains_names_their_types_instead()
    {
        var value = HeldGrains.Of([.. Enumerable.Range(0, 20_000).Select(static number => $"cart/{number}")], []).ToValue();

        var hold = StoredValue.JsonOf<RestoreHold>(new KeyValueEntry("k"u8.ToArray(), value, default, default, 1));

        Assert.Equal((true, false), (hold.Covers(GrainId.Create("cart", "7")), hold.Covers(GrainId.Create("carts", "7"))));
        Assert.InRange(value.Length, 0, 100);
    }

    private ITallyGrain Tally(string caller, string suffix = "") =>
        world.ServicesOf(caller).GetRequiredService<IGrainFactory>().GetGrain<ITallyGrain>(key + suffix);

    // The backup has 1. Afterwards the grain is active with 3, or with 0 if its state was deleted.
    private async Task BackUpAndDamageAsync(Kind kind)
    {
        await world.SettleAsync();
        await Tally("eu").AddAsync();
        await Backups.CreateAsync(world.Store.Client);
        await Tally("eu").AddAsync();
        await Tally("us").AddAsync();
        if (kind == Kind.MissingOnly)
        {
            await world.Keyspace.DeleteAsync(Keys.State(Id, "tally"));
            await Tally("us").SleepAsync();
            await world.UntilAsync(async () => await Tally("eu").GetAsync() == 0);
        }
    }

    private Task RestoreAsync(Kind kind) => kind switch
    {
        Kind.Overwrite => Backups.RestoreAsync(world.Store.Client, new() { Overwrite = true }),
        Kind.MissingOnly =>
            Backups.RestoreMissingAsync(world.Store.Client, new(), new(Encoding.UTF8.GetBytes(Keys.AllStates), null), default),
        _ => Backups.RollBackGrainAsync(
            world.Store.Client, new(), new(Keys.StatesOf(Id), Keys.RemindersOf(Id), Keys.CopyMarksOf(Id), IsDryRun: false), default),
    };

    private async Task RequireRestoredAsync()
    {
        foreach (var caller in Callers)
        {
            Assert.Equal((caller, 1), (caller, await Tally(caller).GetAsync()));
        }
    }

    private async Task<bool> AreAllRealSilosHoldingAsync()
    {
        var view = await world.Orders.ReadAsync(default);
        return view.Holds.Count == 1 && view.Silos.Values.Where(static silo => silo.Cluster != "silent")
            .All(silo => view.Statuses[silo.Id].Holds?.Contains(view.Holds.Keys.Single()) == true);
    }

    // It has a lease and a report, but follows no order. Without keyspaces, its report is that of the previous release.
    private async Task<IAsyncDisposable> StartSilentSiloAsync(Dictionary<string, string[]>? keyspaces)
    {
        var record = new SiloRecord($"{Guid.NewGuid():N}", "silent", "127.0.0.1:1@1", "127.0.0.1:1", "00");
        var classes = new SiloClasses([], [], [], new Dictionary<string, ushort>()) { Keyspaces = keyspaces };
        await world.Keyspace.PutAsync(Keys.SiloStatus(record.Id), StoredValue.OfJson(new SiloReport(0, 0, null) { Classes = classes }));
        var options = new LockOptions { TimeToLive = TimeSpan.FromHours(1), Holder = ApplicationView.HolderOf(record) };
        var locks = world.Store.Locks.WithoutGuards();
        return (await locks.With(options).TryAcquireAsync(Keys.SiloLock(record.Id), TimeSpan.FromMinutes(1), default))!;
    }

    /// <summary>A silo that reads its reminders only once a day.</summary>
    private sealed record RemindedSilo(InMemoryMultiDc Store, Silos.AppHost Host) : IAsyncDisposable
    {
        public int Ticks => Host.Services.GetRequiredService<Notes>()["ada", "ticks in one"];

        public static async Task<RemindedSilo> StartAsync()
        {
            var store = new InMemoryMultiDc();
            return new(store, await Silos.AppHost.StartAsync(builder =>
                builder.UseOrleans(silo =>
                {
                    builder.Configuration.AddCommandLine(["MultiDc:Application=app"]);
                    silo.Services.AddSingleton(store.Client).AddSingleton(new Notes());
                    World.KeepClasses(silo, typeof(TallyGrain));
                    silo.UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService()
                        .UseMultiDcGlobalGrains(static options => options.LeaseTime = TimeSpan.FromHours(1))
                        .Configure<Orleans.Configuration.SiloOptions>(static options => options.SiloName = "one")
                        .Configure<ReminderOptions>(static options =>
                            (options.MinimumReminderPeriod, options.RefreshReminderListPeriod) = (TimeSpan.Zero, TimeSpan.FromDays(1)));
                })));
        }

        public async ValueTask DisposeAsync()
        {
            await Host.DisposeAsync();
            Store.Dispose();
        }
    }
}
