using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Tests.Reminders;

/// <summary>The copy from which a silo's refreshes are answered.</summary>
[Trait("Tier", "quick")]
public sealed class ReminderRefreshTests : ProviderTests
{
    private const uint Half = uint.MaxValue / 2;

    private static readonly ReminderRange[] Halves = [new(0, Half), new(Half, 0)];
    private static readonly ApplicationKeys Keys = new("default");

    private readonly GapLog gaps = new();
    private readonly IReminderTable table;
    private readonly ReminderRefreshes refreshes;

    public ReminderRefreshTests()
    {
        var services = Silo(static silo => silo.UseMultiDcReminderService());
        table = services.GetRequiredService<IReminderTable>();
        refreshes = new(new(services, new MultiDcReminderTableOptions()), "default", Task.CompletedTask, gaps);
    }

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public async Task A_refresh_returns_what_a_scan_returns(int seed)
    {
        var random = new Random(seed);
        var ranges = Halves;
        for (var round = 0; round < 150; round++)
        {
            await ChangeAsync(table, random);
            switch (random.Next(12))
            {
                case 0:
                    Store.ForgetChanges();
                    break;
                case 1:
                    ranges = [ranges[^1], new((uint)random.NextInt64(), (uint)random.NextInt64())];
                    break;
                case 2:
                    Faults.IsUnavailable = true;
                    await Assert.ThrowsAsync<MultiDcRejectedException>(() => RefreshAsync(refreshes, ranges));
                    Faults.IsUnavailable = false;
                    continue;
            }

            Assert.Equal(await ScanAsync(table, ranges), await RefreshAsync(refreshes, ranges));
        }

        Assert.InRange(gaps.Count, 2, 50);
    }

    [Fact]
    public async Task Only_the_first_refresh_and_one_after_a_gap_scan_the_table()
    {
        var reads = 0;
        Faults.OnRead = (_, _) =>
        {
            Interlocked.Increment(ref reads);
            return null;
        };

        // One read asks for the changes. The second half wraps around, and takes two scans.
        Assert.Equal(4, await ReadsAfterAsync("ada"));
        Assert.Equal(1, await ReadsAfterAsync("bob"));
        await table.UpsertRow(Row("cyd"));
        Store.ForgetChanges();
        Assert.Equal(4, await ReadsAfterAsync("dan"));
        Assert.Equal(1, await ReadsAfterAsync("eve"));

        // The replicas may forget the changes that were already fetched.
        Store.ForgetChanges();
        Assert.Equal(1, await ReadsAfterAsync("fay"));

        async Task<int> ReadsAfterAsync(string registered)
        {
            await table.UpsertRow(Row(registered));
            reads = 0;
            Assert.Contains(await RefreshAsync(refreshes, Halves), row => row.Contains(registered, StringComparison.Ordinal));
            return reads;
        }
    }

    [Fact]
    public async Task What_a_scan_misses_comes_with_the_next_refresh()
    {
        // The third read scans the lower half, after the upper one.
        ReminderRange[] all = [new(Half, Half)];
        var reads = 0;
        Faults.OnRead = (_, _) =>
        {
            if (++reads == 3)
            {
                Task.WaitAll(Enumerable.Range(0, 20).Select(number => table.UpsertRow(Row($"{number}"))));
            }

            return null;
        };

        Assert.InRange((await RefreshAsync(refreshes, all)).Length, 1, 19);
        Assert.Equal(20, (await RefreshAsync(refreshes, all)).Length);
        Assert.Equal(4, reads);
    }

    [Fact]
    public async Task A_keyspace_that_was_created_again_has_none_of_the_former_reminders()
    {
        Assert.IsType<Applied>(await Store.Client.CreateKeyspaceAsync("other", 2));
        var options = new MultiDcReminderTableOptions { Keyspace = "other" };
        var services = Silo(static silo => silo.UseMultiDcReminderService(static options => options.Keyspace = "other"));
        var other = new ReminderRefreshes(new(services, options), "other", Task.CompletedTask, NullLogger.Instance);
        await services.GetRequiredService<IReminderTable>().UpsertRow(Row("ada"));
        Assert.Single(await RefreshAsync(other, Halves));

        Assert.IsType<Applied>(await Store.Client.DropKeyspaceAsync("other"));
        Assert.IsType<Applied>(await Store.Client.CreateKeyspaceAsync("other", 2));

        Assert.Empty(await RefreshAsync(other, Halves));
    }

    [Fact]
    public async Task A_damaged_row_fails_its_own_range_until_it_is_deleted()
    {
        await table.UpsertRow(Row("ada"));
        var rows = await RefreshAsync(refreshes, Halves);
        var damaged = $"{Keys.RemindersAt(Half + 1)}/{{cart/bob}}/remind";
        await Keyspace.PutAsync(damaged, "damaged");

        for (var round = 0; round < 2; round++)
        {
            var reads = await InOneTurnAsync(() => Array.ConvertAll(Halves, range => refreshes.ReadAsync(range, default)));
            Assert.Single((await reads[0]).Reminders);
            Assert.Contains(damaged, (await Assert.ThrowsAsync<OrleansException>(() => reads[1])).Message);
        }

        await Keyspace.DeleteAsync(damaged);
        Assert.Equal(rows, await RefreshAsync(refreshes, Halves));
    }

    [Fact]
    public async Task More_changes_than_the_limit_are_a_gap()
    {
        var source = (Client.Following.IChangeSource)Store.Client;
        var prefix = "k"u8.ToArray();
        var start = (await source.ReadChangesAsync("default", prefix, null, 2, default)).Token;
        foreach (var key in new[] { "k1", "k2", "other", "k3" })
        {
            await Keyspace.PutAsync(key, "");
        }

        Assert.Equal(3, (await source.ReadChangesAsync("default", prefix, start, 3, default)).Events.Count);
        Assert.Equal("there are more than 2 changes", (await source.ReadChangesAsync("default", prefix, start, 2, default)).Gap);
    }

    [Fact, Trait("Tier", "cluster")]
    public Task A_refresh_has_what_another_datacenter_has_just_written() => FollowRealStoreAsync(splits: false);

    [Fact, Trait("Tier", "long")]
    public Task Refreshes_follow_the_changes_again_after_a_split() => FollowRealStoreAsync(splits: true);

    private static ReminderEntry Row(string key) => ReminderTableTests.Row(GrainId.Create("cart", key));

    private static async Task ChangeAsync(IReminderTable table, Random random)
    {
        for (var left = random.Next(6); left > 0; left--)
        {
            var row = Row($"{random.Next(20)}");
            if (random.Next(2) == 0 && await table.ReadRow(row.GrainId, row.ReminderName) is { } stored)
            {
                Assert.True(await table.RemoveRow(row.GrainId, row.ReminderName, stored.ETag!));
            }
            else
            {
                await table.UpsertRow(row);
            }
        }
    }

    private static async Task<string[]> RefreshAsync(ReminderRefreshes refreshes, ReminderRange[] ranges) =>
        Describe(await Task.WhenAll(await InOneTurnAsync(() => Array.ConvertAll(ranges, range => refreshes.ReadAsync(range, default)))));

    private static async Task<string[]> ScanAsync(IReminderTable table, ReminderRange[] ranges) =>
        Describe(await Task.WhenAll(ranges.Select(range => table.ReadRows(range.Begin, range.End))));

    // As on the scheduler of Orleans' reminder service.
    private static Task<T> InOneTurnAsync<T>(Func<T> calls) => Task.Factory.StartNew(
        calls, CancellationToken.None, TaskCreationOptions.None, new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);

    private static string[] Describe(ReminderTableData[] ranges) =>
    [
        .. ranges.SelectMany(static one => one.Reminders.Select(static row => $"{row.GrainId} {row.ETag}").Order(StringComparer.Ordinal)),
    ];

    private async Task FollowRealStoreAsync(bool splits)
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 2 });
        var writer = SiloIn("dc1").GetRequiredService<IReminderTable>();
        var reader = new ReminderRefreshes(new(SiloIn("dc3"), new MultiDcReminderTableOptions()), "default", Task.CompletedTask, gaps);
        var random = new Random(1);
        await FollowAsync();
        if (splits)
        {
            await cluster.Client.SplitKeyspaceAsync("default", new() { ShardCount = 4 });
            Assert.Equal(4, (await cluster.Client.WaitForSplitAsync("default")).ShardCount);
            await FollowAsync();
        }

        IServiceProvider SiloIn(string datacenter) => Silo(silo =>
        {
            silo.Services.AddSingleton(cluster.ClientIn(datacenter));
            silo.UseMultiDcReminderService();
        });

        // A busy machine can cause a gap at any time.
        async Task FollowAsync()
        {
            for (var (followed, rounds) = (0, 0); followed < 20; rounds++)
            {
                Assert.True(rounds < 200, $"Most refreshes have scanned: {gaps.Last}");
                await ChangeAsync(writer, random);
                var before = gaps.Count;
                var refreshed = await RefreshAsync(reader, Halves);
                Assert.Equal(await ScanAsync(writer, Halves), refreshed);
                followed += gaps.Count == before ? 1 : 0;
            }
        }
    }

    private sealed class GapLog : ILogger
    {
        public int Count { get; private set; }

        public string? Last { get; private set; }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            Count++;
            Last = formatter(state, exception);
        }
    }
}
