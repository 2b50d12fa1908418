using System.Collections.Concurrent;
using System.Text;
using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queueing;
using MultiDc.OrleansProviders.Shared;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>What one silo exchanges with MultiDc in an application with many silos. The others exist only as records.</summary>
[Trait("Tier", "quick")]
public sealed class ManySilosTests(ITestOutputHelper output) : ProviderTests
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Guard = TimeSpan.FromMinutes(2);
    private static readonly ApplicationKeys Keys = new("app");

    private static readonly SiloReport Report = new(0, 0, null)
    {
        Classes = new([.. Enumerable.Range(0, 140).Select(static i => $"graintype{i:D6}")], [], [], new Dictionary<string, ushort>()),
        Links = LinkReport.Healthy,
    };

    private readonly Traffic traffic = new();
    private readonly SteppedTime time = new();

    [Fact]
    public async Task An_idle_silo_reads_no_more_among_200_silos_than_among_10()
    {
        await StoreSilosAsync(0, 10);
        var few = await CountIdleBytesAsync();
        await StoreSilosAsync(10, 200);
        var many = await CountIdleBytesAsync();

        output.WriteLine($"Bytes per second: {few} with 10 silos, {many} with 200. One report: {StoredValue.OfJson(Report).Length}");
        Assert.InRange(many, 1, few);
        Assert.InRange(few, 1, 400);
    }

    [Fact]
    public async Task A_refresh_fetches_only_what_has_changed_and_the_settings_before_it_lists_the_locks()
    {
        await StoreSilosAsync(0, 200);
        using var watch = NewWatch();
        await watch.RefreshAsync(default);
        await Keyspace.PutAsync(Keys.GlobalSettings, StoredValue.OfJson(GlobalSettings.Default with { Drained = ["us"] }));
        await Keyspace.PutAsync(Keys.SiloStatus(IdOf(7)), StoredValue.OfJson(Report with { Grains = 3 }));
        await Keyspace.DeleteAsync(LockOf(8));
        await StoreSilosAsync(200, 201);
        traffic.Requests.Clear();

        // A silo whose lease begins just before the settings are read must be in the view.
        traffic.BeforeGet = key => key == Keys.GlobalSettings ? Keyspace.PutAsync(LockOf(201), HolderOf(201)) : Task.CompletedTask;
        var view = await watch.RefreshAsync(default);

        string[] expected =
        [
            $"list {Keys.AllGlobal}", $"get {Keys.GlobalSettings}", $"get {Keys.SiloStatus(IdOf(7))}", $"get {Keys.SiloStatus(IdOf(200))}",
            $"list {ApplicationRecords.AllSilos(Keys)}", $"get {LockOf(200)}", $"get {LockOf(201)}",
        ];
        Assert.Equal(expected, traffic.Requests);
        var complete = await new ApplicationRecords(Keyspace, Keys).ReadAsync(default);
        Assert.Equal(complete.Silos, view.Silos);
        Assert.Equal(complete.Statuses.Keys, view.Statuses.Keys);
        Assert.Equal((complete.Revision, 3), (view.Revision, view.Statuses[IdOf(7)].Grains));
    }

    [Fact]
    public async Task Eight_silos_are_read_with_two_scans()
    {
        await StoreSilosAsync(0, 8);
        await WatchAsync(async _ =>
        {
            await time.PassAsync();
            Assert.Equal([$"scan {Keys.AllGlobal}", $"scan {ApplicationRecords.AllSilos(Keys)}"], traffic.Requests);
        });
    }

    [Fact]
    public async Task Without_its_watches_a_silo_learns_of_lost_and_replaced_silos_and_of_orders_within_one_period()
    {
        await StoreSilosAsync(0, 200);
        await WatchAsync(async watch =>
        {
            await Keyspace.DeleteAsync(LockOf(1));
            await time.PassAsync();
            Assert.DoesNotContain(IdOf(1), watch.View.Silos.Keys);

            await Keyspace.DeleteAsync(LockOf(2));
            await StoreSilosAsync(200, 201);
            await time.PassAsync();
            Assert.DoesNotContain(IdOf(2), watch.View.Silos.Keys);

            foreach (var settings in new[] { GlobalSettings.Default, GlobalSettings.Default with { Next = ["cart"] } })
            {
                var revision = await Keyspace.PutAsync(Keys.GlobalSettings, StoredValue.OfJson(settings));
                await time.PassAsync();
                Assert.Equal(revision.Value, watch.View.Revision);
            }

            // During a switch, every period has a refresh.
            await Keyspace.PutAsync(Keys.SiloStatus(IdOf(7)), StoredValue.OfJson(Report with { Grains = 3 }));
            await time.PassAsync();
            Assert.Equal(3, watch.View.Statuses[IdOf(7)].Grains);
        });
    }

    [Fact]
    public async Task A_report_that_changes_back_during_a_refresh_is_read_again()
    {
        await StoreSilosAsync(0, 200);
        await WatchAsync(async watch =>
        {
            // The first batch of a watch always causes a refresh.
            traffic.Deliver();
            await time.UntilWaitingAsync();
            var key = Keys.SiloStatus(IdOf(7));
            await Keyspace.PutAsync(key, StoredValue.OfJson(Report with { Links = new([], [], "eu") }));
            await Keyspace.PutAsync(LockOf(200), HolderOf(200));
            traffic.BeforeGet = async read =>
            {
                if (read == LockOf(200))
                {
                    await Keyspace.PutAsync(key, StoredValue.OfJson(Report));
                    traffic.Deliver(new WatchEvent(Encoding.UTF8.GetBytes(key), await Keyspace.GetEntryAsync(key), null));
                }
            };
            await watch.RefreshAsync(default);
            await Given.UntilAsync(() => watch.View.Statuses[IdOf(7)].Links == LinkReport.Healthy, static () => "the old report stays");
        });
    }

    [Theory, InlineData(8), InlineData(200)]
    public async Task All_silos_together_report_their_counts_equally_often(int silos)
    {
        await StoreSilosAsync(0, silos);
        var services = NewSilo();
        var silo = services.GetRequiredService<LocalSilo>();
        var view = await services.GetRequiredService<ApplicationWatch>().RefreshAsync(default);
        var reporter = new SiloReporter(new(view.Silos[IdOf(0)], null!), silo, services.GetRequiredService<ApplicationRecords>());
        await Keyspace.DeleteAsync(Keys.SiloStatus(IdOf(0)));
        var writes = 0;
        Faults.OnWrite = (_, _) =>
        {
            writes++;
            return null;
        };

        for (var second = 0; second < 1000; second++, time.Advance(TimeSpan.FromSeconds(1)))
        {
            await reporter.ReportAsync(silo.State, Report with { Grains = second }, default);
        }

        Assert.Equal(800, writes * silos);
    }

    [Fact]
    public void Keys_are_listed_by_a_client_that_can_leave_the_values_out() =>
        Assert.IsNotType<QueuedClient>(NewSilo().GetRequiredService<ApplicationRecords>().Lister);

    [Theory, InlineData(2, 8, 128), InlineData(10, 1, 128), InlineData(10, 64, 1024)]
    public async Task A_sweep_deletes_many_claims_at_once_while_grains_write(int silos, int shards, int atOnce)
    {
        Assert.IsType<Applied>(await Store.Client.CreateKeyspaceAsync("state", shards));
        var state = Store.CreateClient().Keyspace("state");
        await Task.WhenAll(Enumerable.Range(0, silos).Select(number => state.PutAsync(LockOf(number), HolderOf(number))));
        foreach (var grain in Enumerable.Range(0, atOnce + 50).Select(static number => GrainId.Create("cart", $"{number}")))
        {
            await state.PutAsync(Keys.Owner(grain), StoredValue.OfJson(new Claim("gone", Guid.Empty)));
        }

        var services = NewSilo("state");
        await services.GetRequiredService<ApplicationWatch>().RefreshAsync(default);
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var deletions = 0;
        var held = WriteFault.Custom(async send =>
        {
            Interlocked.Increment(ref deletions);
            await gate.Task;
            return await send();
        });
        Faults.OnWrite = (_, write) => write.Key.Span.StartsWith("app/owners/"u8) ? held : null;

        var sweep = services.GetRequiredService<Claims>().SweepAsync(default);
        await Given.UntilAsync(() => Volatile.Read(ref deletions) >= atOnce, () => $"{deletions} deletions have begun");
        await services.Storage().SetAsync(Given.Ada, "tea").WaitAsync(Guard);
        Assert.Equal(atOnce, deletions);
        gate.SetResult();
        await sweep.WaitAsync(Guard);
        Assert.Equal(0, await state.CountAsync(Keys.AllOwners));
    }

    private static string IdOf(int number) => $"{number:D32}";

    private static string LockOf(int number) => MultiDcLocks.KeyOf(Keys.SiloLock(IdOf(number)));

    private static string HolderOf(int number) =>
        $"word {ApplicationView.HolderOf(new(IdOf(number), "default", $"{Given.Address(number)}", "10.0.0.1:12111", "AB12"))}";

    private Task StoreSilosAsync(int first, int end) => Task.WhenAll(Enumerable.Range(first, end - first).SelectMany(number => new[]
    {
        Keyspace.PutAsync(LockOf(number), HolderOf(number)), Keyspace.PutAsync(Keys.SiloStatus(IdOf(number)), StoredValue.OfJson(Report)),
    }));

    private IServiceProvider NewSilo(string keyspace = "default") => Silo(
        silo => silo.AddMultiDcGrainStorageAsDefault(options => options.Keyspace = keyspace)
            .UseMultiDcGlobalGrains(options => options.Time = time),
        "MultiDc:Application=app");

    private ApplicationWatch NewWatch()
    {
        var keyspace = new CountingClient(Store.Client, traffic, listsOnly: false).Keyspace("default");
        var records = new ApplicationRecords(keyspace.WithReadLevel(ReadLevel.Linearizable), Keys)
        {
            Lister = new CountingClient(Store.Client, traffic, listsOnly: true),
            Time = time,
        };
        return new(records, NullLogger<ApplicationWatch>.Instance);
    }

    private async Task WatchAsync(Func<ApplicationWatch, Task> test)
    {
        using var watch = NewWatch();
        using var stop = new CancellationTokenSource();
        var running = Task.Run(() => watch.RunAsync(stop.Token));
        await time.UntilWaitingAsync();
        traffic.Requests.Clear();
        await test(watch);
        await stop.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    private async Task<long> CountIdleBytesAsync()
    {
        const int Periods = 100;
        var before = 0L;
        await WatchAsync(async _ =>
        {
            before = traffic.Bytes;
            for (var i = 0; i < Periods; i++)
            {
                await time.PassAsync();
            }
        });
        return (traffic.Bytes - before) / (Periods * Period.Seconds);
    }

    /// <summary>Lets a test wait until the silo has finished the work of a period.</summary>
    private sealed class SteppedTime : FakeTimeProvider
    {
        private readonly Channel<bool> timers = Channel.CreateUnbounded<bool>();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            timers.Writer.TryWrite(true);
            return timer;
        }

        public Task UntilWaitingAsync() => timers.Reader.ReadAsync().AsTask().WaitAsync(Guard);

        public Task PassAsync()
        {
            Advance(Period);
            return UntilWaitingAsync();
        }
    }

    /// <summary>The requests of a silo, and the bytes of the keys and values in them and in their replies.</summary>
    private sealed class Traffic
    {
        private long bytes;

        public ConcurrentQueue<string> Requests { get; } = new();

        public long Bytes => Interlocked.Read(ref bytes);

        public Func<string, Task> BeforeGet { get; set; } = static _ => Task.CompletedTask;

        /// <summary>The watches report nothing else, as if their replica were cut off.</summary>
        public Channel<WatchBatch> Changes { get; } = Channel.CreateUnbounded<WatchBatch>(new() { AllowSynchronousContinuations = true });

        public void Deliver(params WatchEvent[] events) => Changes.Writer.TryWrite(new(default, default, events, null!));

        public void Note(string kind, ReadOnlyMemory<byte> key)
        {
            Requests.Enqueue($"{kind} {Encoding.UTF8.GetString(key.Span)}");
            Add(key.Length);
        }

        public void Add(int count) => Interlocked.Add(ref bytes, count);
    }

    /// <summary>A wrapped client cannot scan without values, so the one that lists counts only the keys.</summary>
    private sealed class CountingClient(IMultiDcClient inner, Traffic traffic, bool listsOnly) : DelegatingMultiDcClient(inner)
    {
        public override async Task<ReadResult> GetAsync(
            string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            traffic.Note("get", key);
            await traffic.BeforeGet(Encoding.UTF8.GetString(key.Span));
            var result = await Inner.GetAsync(keyspace, key, level, timeout, cancellationToken);
            traffic.Add((result as ReadServed)?.Entry?.Value.Length ?? 0);
            return result;
        }

        public override Task<long> CountAsync(string keyspace, KeyInterval keys, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            traffic.Note("count", keys.From);
            return Inner.CountAsync(keyspace, keys, timeout, cancellationToken);
        }

        public override IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(
            string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout, CancellationToken cancellationToken)
        {
            traffic.Note(listsOnly ? "list" : "scan", keys.From);
            return Inner.ScanPagedAsync(keyspace, keys, backwards, timeout, cancellationToken).Select(entry =>
            {
                traffic.Add(entry.Key.Length + (listsOnly ? 0 : entry.Value.Length));
                return entry;
            });
        }

        public override IAsyncEnumerable<WatchBatch> WatchAsync(
            string keyspace, WatchFilter filter, WatchStart start, TimeSpan? timeout, CancellationToken cancellationToken) =>
            (filter.Matches(Encoding.UTF8.GetBytes(Keys.GlobalSettings)) ? traffic.Changes : Channel.CreateUnbounded<WatchBatch>())
            .Reader.ReadAllAsync(cancellationToken);

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new CountingClient(inner, traffic, listsOnly);
    }
}
