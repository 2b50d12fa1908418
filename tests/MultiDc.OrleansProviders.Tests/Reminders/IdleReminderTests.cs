using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansProviders.Tests.GlobalGrains;
using MultiDc.OrleansProviders.Tests.Silos;
using Xunit.Abstractions;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Reminders;

/// <summary>It counts the allocations of the whole process, so it runs alone.</summary>
[CollectionDefinition(nameof(IdleReminderTests), DisableParallelization = true), Collection(nameof(IdleReminderTests))]
[Trait("Tier", "cluster")]
public sealed class IdleReminderTests(ITestOutputHelper output) : ProviderTests
{
    private const int Reminders = 20_000;
    private const int RefreshesPerMinute = 2;

    [Fact]
    public async Task A_silo_allocates_little_for_reminders_that_are_due_next_month()
    {
        var keys = new ApplicationKeys("default");
        for (var number = 0; number < Reminders; number++)
        {
            var row = ReminderTableTests.Row(GrainId.Create("deadline", $"{number}"));
            row.StartAt = Noon.AddDays(30);
            var value = StoredValue.OfJson(StoredReminder.Of(row));
            await Keyspace.BatchAsync([Do.PutBytes(keys.Reminder(row.GrainId, row.ReminderName), value)]);
        }

        var time = new FakeTimeProvider(Noon);
        await using var host = await AppHost.StartAsync(builder => builder.UseOrleans(silo =>
        {
            World.KeepClasses(silo, typeof(DeadlineGrain));
            silo.WithClusterGrains().UseMultiDcClustering().UseMultiDcReminderService();
            silo.Services.AddSingleton(Store.CreateClient(Faults)).AddSingleton(new Deadlines())
                .AddKeyedSingleton<TimeProvider>("Orleans.Reminders", time);
        }));

        // Each refresh that finds reminders ends by reading the horizon, because the clock has advanced by a period.
        var refreshes = 0;
        Faults.OnRead = (_, key) =>
        {
            Interlocked.Add(ref refreshes, key.Span.SequenceEqual("default/ticks"u8) ? 1 : 0);
            return null;
        };
        await RefreshAsync(3);
        var before = (Bytes: GC.GetTotalAllocatedBytes(precise: true), Refreshes: refreshes);
        await RefreshAsync(10);

        var bytes = GC.GetTotalAllocatedBytes(precise: true) - before.Bytes;
        var perMinute = RefreshesPerMinute * bytes / (refreshes - before.Refreshes) / Reminders;
        output.WriteLine($"{perMinute} bytes per reminder and minute");
        Assert.InRange(perMinute, 1, 260);

        Task RefreshAsync(int times)
        {
            var goal = refreshes + times;
            return UntilAsync(
                () =>
                {
                    time.Advance(TimeSpan.FromSeconds(1));
                    return Volatile.Read(ref refreshes) >= goal;
                },
                host.Log.Warnings);
        }
    }
}
