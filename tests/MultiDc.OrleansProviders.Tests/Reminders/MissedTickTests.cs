using System.Text;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansProviders.Tests.GlobalGrains;
using MultiDc.OrleansProviders.Tests.Silos;
using Orleans.Configuration;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Reminders;

/// <summary>The reminders' clock moves only when a test advances it, so Orleans' timers miss the ticks that it jumps over.</summary>
[Trait("Tier", "cluster")]
public sealed class MissedTickTests : ProviderTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);
    private static readonly TimeSpan Month = TimeSpan.FromDays(30);
    private static readonly ApplicationKeys Keys = new("default");

    private readonly Deadlines deadlines = new();
    private FakeTimeProvider time = new(Noon);
    private string keyspace = "default";
    private bool claimsTicks = true;
    private volatile bool refusesTicks;
    private int refusals;
    private int refreshes;
    private int claimReads;

    public MissedTickTests() => Faults.OnRead = (_, key) =>
    {
        Interlocked.Add(ref refreshes, key.IsEmpty || key.Span.StartsWith("default/reminders/"u8) ? 1 : 0);
        Interlocked.Add(ref claimReads, key.Span.StartsWith("default/ticks/"u8) ? 1 : 0);
        return null;
    };

    [Theory, InlineData(0), InlineData(50)]
    public async Task A_tick_that_is_due_before_its_registration_is_stored_fires_without_a_refresh(int dueMs)
    {
        await using var silo = await StartAsync();
        Faults.OnWrite = (_, write) => !write.Key.Span.StartsWith("default/reminders/"u8) ? null : WriteFault.Custom(send =>
        {
            Faults.OnWrite = null;
            time.Advance(TimeSpan.FromMilliseconds(65));
            return send();
        });
        RequestContext.Set("user", " of ann");
        await Grain(silo).RemindAsync(TimeSpan.FromMilliseconds(dueMs), Hour);

        await UntilAsync(() => !deadlines.Ticks.IsEmpty, silo.Log.Warnings);
        await RefreshAsync(silo);
        Assert.Equal(["ada 0"], deadlines.Ticks);
    }

    [Fact]
    public async Task Another_cluster_fires_a_reminder_that_it_had_not_loaded_when_its_cluster_was_lost()
    {
        await using var west = await StartAsync("west");
        await Grain(west, "loaded").RemindAsync(Month, Month);
        await using (var east = await StartAsync("east"))
        {
            await Grain(east).RemindAsync(TimeSpan.FromSeconds(10), Hour);
        }

        time.Advance(TimeSpan.FromSeconds(30));
        await ExpectAsync(west, "ada 0");
    }

    [Theory]
    [InlineData(135, "ada 0")]
    [InlineData(100 * TimeSpan.SecondsPerDay, "ada 3")]
    public async Task After_an_outage_of_the_whole_application_the_latest_tick_fires_once(long lateSeconds, string tick)
    {
        await RegisterAndStopAsync();
        Pass(Month + TimeSpan.FromSeconds(lateSeconds));
        await using (var silo = await StartAsync())
        {
            await ExpectAsync(silo, tick);
        }

        await using var restarted = await StartAsync();
        await ExpectAsync(restarted, tick);
    }

    [Fact]
    public async Task A_missed_tick_waits_for_the_startup_tasks()
    {
        await RegisterAndStopAsync();
        Pass(Month + Day);
        var before = refreshes;
        await using var silo = await StartAsync(startupTask: async () =>
        {
            await UntilAsync(() => refreshes > before, static () => "The silo has not read its reminders.");

            // A tick that does not wait arrives meanwhile.
            await Task.Delay(TimeSpan.FromSeconds(1));
            deadlines.Ticks.Enqueue("started");
        });

        await UntilAsync(() => deadlines.Ticks.Count == 2, silo.Log.Warnings);
        Assert.Equal(["started", "ada 0"], deadlines.Ticks);
    }

    [Fact]
    public async Task A_tick_fires_when_its_grain_is_reachable_again()
    {
        await RegisterAndStopAsync();
        Pass(Month + Day);
        refusesTicks = true;
        await using var silo = await StartAsync();
        await RefreshUntilAsync(silo, () => refusals >= 2);
        refusesTicks = false;
        await ExpectAsync(silo, "ada 0");
    }

    [Fact]
    public async Task A_tick_that_is_due_while_the_previous_one_runs_follows_it()
    {
        var gate = new TaskCompletionSource();
        deadlines.Gate = gate.Task;
        await RegisterAndStopAsync();
        Pass(Month + Day);
        await using var silo = await StartAsync();
        await ExpectAsync(silo, "ada 0");
        time.Advance(Month);
        await ExpectAsync(silo, "ada 0");
        gate.SetResult();
        await ExpectAsync(silo, "ada 0", "ada 1");
    }

    [Fact]
    public async Task A_refresh_reads_no_claim_of_a_settled_tick()
    {
        await RegisterAndStopAsync();
        Pass(Month + Day);
        await using var one = await StartAsync("one");
        await ExpectAsync(one, "ada 0");
        var before = claimReads;
        await using var other = await StartAsync("other");
        await RefreshUntilAsync(other, () => claimReads > before);
        await RefreshAsync(other);

        before = claimReads;
        await RefreshAsync(other);
        Assert.Equal(before, claimReads);
    }

    [Theory, InlineData("upgrade"), InlineData("no claim"), InlineData("migration"), InlineData("unclaimed ticks")]
    public async Task Only_ticks_after_the_claims_have_begun_are_caught_up(string history)
    {
        var row = new ReminderEntry { GrainId = GrainId.Create("deadline", "ada"), ReminderName = "deadline", Period = Month };
        row.StartAt = Noon + Month;
        if (history != "upgrade")
        {
            await RegisterAndStopAsync(history == "unclaimed ticks" ? "ada" : "bob", history == "unclaimed ticks" ? Month : 9 * Month);
        }

        Pass(Month + Day);
        await MakeHistoryAsync(history, row);
        await ExpectOnlyTheNextTickAsync();
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_restore_repeats_no_tick_that_has_run_since_the_backup(bool overwrites)
    {
        await RegisterAndStopAsync();
        var folder = Directory.CreateTempSubdirectory("multidc-");
        try
        {
            var backups = new BackupRepository(folder.FullName);
            await backups.CreateAsync(Store.Client);
            Pass(Month + Day);
            await using (var silo = await StartAsync())
            {
                await ExpectAsync(silo, "ada 0");
            }

            keyspace = overwrites ? "default" : "copy";
            await backups.RestoreAsync(
                Store.Client, new() { Keyspaces = ["default"], NewName = overwrites ? null : keyspace, Overwrite = overwrites });
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        deadlines.Ticks.Clear();
        await ExpectOnlyTheNextTickAsync();
    }

    private static IDeadlineGrain Grain(AppHost silo, string key = "ada") => silo.Grains.GetGrain<IDeadlineGrain>(key);

    private async Task MakeHistoryAsync(string history, ReminderEntry row)
    {
        var putRow = Do.PutBytes(Keys.Reminder(row.GrainId, row.ReminderName), StoredValue.OfJson(StoredReminder.Of(row)));
        switch (history)
        {
            case "upgrade":
                var registered = Encoding.UTF8.GetBytes("""1:{"due":null,"silo":"10.0.0.1:1001@7","cluster":"eu"}""");
                await Keyspace.BatchAsync([putRow, Do.PutBytes(Keys.LastTick(row.GrainId, row.ReminderName), registered)]);
                break;
            case "no claim":
                await Keyspace.BatchAsync([putRow]);
                break;
            case "migration":
                var former = Silo(static silo => silo.UseMultiDcReminderService(), "MultiDc:Application=former")
                    .GetRequiredService<IReminderTable>();
                await former.UpsertRow(row);
                await Silo(silo => silo
                    .ConfigureServices(all => all.AddSingleton(former).AddKeyedSingleton<TimeProvider>("Orleans.Reminders", time))
                    .UseMultiDcReminderService()).CopyRemindersToMultiDcAsync();
                break;
            default:
                claimsTicks = false;
                await using (var silo = await StartAsync())
                {
                    await RefreshAsync(silo);
                }

                claimsTicks = true;
                break;
        }
    }

    private async Task ExpectOnlyTheNextTickAsync()
    {
        await using (var silo = await StartAsync())
        {
            await ExpectAsync(silo);
        }

        Pass(Month);
        await using var later = await StartAsync();
        await ExpectAsync(later, "ada 1");
    }

    private async Task RegisterAndStopAsync(string key = "ada", TimeSpan? dueTime = null)
    {
        await using var silo = await StartAsync();
        await Grain(silo, key).RemindAsync(dueTime ?? Month, Month);
        await RefreshAsync(silo);
    }

    // The timers of silos that have ended stay on the former clock.
    private void Pass(TimeSpan length) => time = new(time.GetUtcNow() + length);

    private async Task ExpectAsync(AppHost silo, params string[] ticks)
    {
        await RefreshUntilAsync(silo, () => deadlines.Ticks.Count >= ticks.Length);
        await RefreshAsync(silo);
        Assert.Equal(ticks, deadlines.Ticks);
    }

    private async Task RefreshAsync(AppHost silo)
    {
        for (var i = 0; i < 4; i++)
        {
            var before = refreshes;
            await RefreshUntilAsync(silo, () => refreshes > before);
        }
    }

    private Task RefreshUntilAsync(AppHost silo, Func<bool> isSo) => UntilAsync(
        () =>
        {
            var hasHappened = isSo();
            time.Advance(TimeSpan.FromSeconds(hasHappened ? 0 : 1));
            return hasHappened;
        },
        silo.Log.Warnings);

    private Task RefuseAsync(IOutgoingGrainCallContext call)
    {
        if (refusesTicks && call.MethodName == nameof(IRemindable.ReceiveReminder))
        {
            Interlocked.Increment(ref refusals);
            throw TickDeliveryTests.Rejection();
        }

        return call.Invoke();
    }

    private Task<AppHost> StartAsync(string? cluster = null, Func<Task>? startupTask = null) =>
        AppHost.StartAsync(builder => builder.UseOrleans(silo => Configure(silo, cluster, startupTask)));

    private void Configure(ISiloBuilder silo, string? cluster, Func<Task>? startupTask)
    {
        World.KeepClasses(silo, typeof(DeadlineGrain));
        cluster ??= $"{Guid.NewGuid():N}";
        silo.Configure<ClusterOptions>(options => options.ClusterId = cluster).WithClusterGrains()
            .UseMultiDcClustering()
            .UseMultiDcReminderService((MultiDcReminderTableOptions options) =>
            {
                options.Keyspace = keyspace;
                options.ClaimTicks = claimsTicks;
                options.TakeoverDelay = TimeSpan.FromMilliseconds(20);
            })
            .AddStartupTask((_, _) => startupTask?.Invoke() ?? Task.CompletedTask)
            .AddOutgoingGrainCallFilter(RefuseAsync);
        silo.Services.AddSingleton(Store.CreateClient(Faults)).AddSingleton(deadlines)
            .AddKeyedSingleton<TimeProvider>("Orleans.Reminders", time);
    }
}
