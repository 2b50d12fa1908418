using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.Bursts;

/// <summary>All grains of a lost datacenter wake in one silo. The long tests measure, so nothing runs beside them.</summary>
[Trait("Tier", "cluster")]
[CollectionDefinition(nameof(BurstTests), DisableParallelization = true), Collection(nameof(BurstTests))]
public sealed class BurstTests(ITestOutputHelper output)
{
    [Fact]
    public async Task A_burst_far_past_the_limits_of_the_client_is_served_and_the_heartbeat_too()
    {
        await using var silo = new BurstSilo(output);
        await silo.StartAsync(
            hostsMultiDc: false, hasAllProviders: true, "MultiDc:Router:MinConcurrentRequestsPerShard=4",
            "MultiDc:Router:MaxConcurrentRequestsPerShard=4", "MultiDc:Router:MaxWaitingRequestsPerShard=2");
        Assert.Equal(150, (await silo.WakeAsync(150)).Successes);
        var (rows, services) = (await ReadRangesAsync(silo, 40), silo.App.Services);

        // Two silos compete for each tick. One silo never claims a tick twice at once, which OpenTicks ensures.
        var fired = await Task.WhenAll(ClaimAllAsync(silo.App.Address), ClaimAllAsync(SiloAddress.New(silo.App.Address.Endpoint, 1)));
        Assert.All(fired[0].Zip(fired[1]), static claims => Assert.NotEqual(claims.First, claims.Second));

        Task<bool[]> ClaimAllAsync(SiloAddress address)
        {
            var claims = new TickClaims(
                new(services, new MultiDcReminderTableOptions()), default, "default", static _ => true, TimeProvider.System,
                services.GetRequiredService<ProviderMetrics>(), silo.App.Log.Logger);
            return Task.WhenAll(rows.Select(row =>
                claims.TryClaimAsync(row.GrainId, row.ReminderName, new(row.StartAt, row.Period, row.StartAt), address, default)));
        }
    }

    [Theory, Trait("Tier", "long")]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task Of_20000_new_grains_all_succeed_and_100000_go_at_least_half_as_fast(bool hostsMultiDc, bool hasAllProviders)
    {
        await using var silo = new BurstSilo(output);
        await silo.StartAsync(hostsMultiDc, hasAllProviders);

        // The compiler slows the first burst, so the large one is compared with the second.
        Assert.Equal(20_000, (await silo.WakeAsync(20_000)).Successes);
        var small = await silo.WakeAsync(20_000);
        Assert.Equal(20_000, small.Successes);
        Assert.InRange((await silo.WakeAsync(100_000)).PerSecond, small.PerSecond / 2, double.MaxValue);

        await Given.UntilAsync(static () => ThreadPool.PendingWorkItemCount < 100, static () => "the silo is still busy");
        Assert.Equal(100, (await silo.WakeAsync(100)).Successes);
    }

    [Fact, Trait("Tier", "long")]
    public async Task A_thousand_reminders_are_written_at_once_and_read_by_a_thousand_ranges_at_once()
    {
        await using var silo = new BurstSilo(output);
        await silo.StartAsync(hostsMultiDc: false, hasAllProviders: true);
        await ReadRangesAsync(silo, 1000);
    }

    [Theory, Trait("Tier", "long")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Of_10000_reminders_that_are_due_at_once_each_fires_once(bool hostsMultiDc)
    {
        const int Count = 10_000;
        await using var silo = new BurstSilo(output);
        await silo.StartAsync(hostsMultiDc, hasAllProviders: true);
        var table = silo.App.Services.GetRequiredService<IReminderTable>();

        // The silo reads them in its next refresh, as after the loss of their cluster. Their grains are not active.
        var due = DateTime.UtcNow.AddSeconds(45);
        var written = await silo.CallAsync("new reminders", Count, number => table.UpsertRow(Reminder(silo, number, due)));
        Assert.Equal(Count, written.Successes);
        var ticks = silo.App.Received.Ticks;
        await silo.CallAsync("the wait for all ticks", 1, _ => Given.UntilAsync(() => ticks.Count >= Count, () => "ticks are missing"));
        output.WriteLine($"{ticks.Count} ticks within {(DateTime.UtcNow - due).TotalSeconds:0.0} s of their due time");
        Assert.Equal(Count, ticks.Count);
        Assert.Equal(Count, silo.App.Received.Activations.Except(["ready"]).Count());
        Assert.DoesNotContain("Overloaded", silo.App.Log.Warnings());
    }

    // What Orleans' own test of reminder tables, RemindersRange, asks for.
    private static async Task<ReminderEntry[]> ReadRangesAsync(BurstSilo silo, int count)
    {
        var table = silo.App.Services.GetRequiredService<IReminderTable>();
        var rows = Enumerable.Range(0, count).Select(number => Reminder(silo, number, DateTime.UtcNow.AddDays(1))).ToArray();
        Assert.Equal(count, (await silo.CallAsync("new reminders", count, number => table.UpsertRow(rows[number]))).Successes);
        var hashes = rows.Select(static row => row.GrainId.GetUniformHashCode()).Order().ToArray();
        var read = await silo.CallAsync("ranges", count, async seed =>
        {
            var random = new Random(seed);
            var (begin, end) = ((uint)random.NextInt64(), (uint)random.NextInt64());
            var found = (await table.ReadRows(begin, end)).Reminders.Select(static row => row.GrainId.GetUniformHashCode());
            Assert.Equal(hashes.Where(hash => begin < end ? hash > begin && hash <= end : hash > begin || hash <= end), found.Order());
        });
        Assert.Equal(count, read.Successes);
        return rows;
    }

    private static ReminderEntry Reminder(BurstSilo silo, int number, DateTime due) =>
        new() { GrainId = silo.App.Grain($"{number}").GetGrainId(), ReminderName = "wake", StartAt = due, Period = TimeSpan.FromHours(1) };
}
