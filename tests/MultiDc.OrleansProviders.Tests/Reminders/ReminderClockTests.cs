using Microsoft.Extensions.Hosting;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansProviders.Tests.GlobalGrains;
using MultiDc.OrleansProviders.Tests.Silos;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Reminders;

[Trait("Tier", "quick")]
[Trait("Orleans", "internals")]
public sealed class ReminderClockTests : ProviderTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_reminder_continues_after_clock_steps_in_both_directions(bool claimsTicks)
    {
        var row = ReminderTableTests.Row(GrainId.Create("probe", "ada"));
        row.StartAt = DateTime.UtcNow;
        row.Period = TimeSpan.FromSeconds(1);
        var key = new ApplicationKeys("default").Reminder(row.GrainId, row.ReminderName);
        await Keyspace.BatchAsync([Do.PutBytes(key, StoredValue.OfJson(StoredReminder.Of(row)))]);

        var clock = new ShiftedClock { Shift = TimeSpan.FromDays(365) };
        await using var host = await AppHost.StartAsync(builder => builder.UseOrleans(silo =>
        {
            World.KeepClasses(silo, [typeof(ProbeGrain)]);
            silo.UseMultiDcClustering().AddMultiDcGrainStorageAsDefault()
                .UseMultiDcReminderService((MultiDcReminderTableOptions options) => options.ClaimTicks = claimsTicks)
                .Configure<ReminderOptions>(static options => options.RefreshReminderListPeriod = TimeSpan.FromSeconds(1));
            silo.Services.AddSingleton(Store.CreateClient(Faults)).AddKeyedSingleton<TimeProvider>("Orleans.Reminders", clock);
        }));
        await UntilAsync(() => host.Received.Ticks.Count > 1, host.Log.Warnings);

        // Orleans recovers by itself from a step during a tick, so the step comes between two ticks.
        await Task.Delay(row.Period / 3);
        clock.Shift = default;
        await UntilAsync(() => host.Received.Ticks.Any(static number => number < TimeSpan.SecondsPerDay), host.Log.Warnings);

        // Before its start, the reminder is unloaded. Orleans' refresh still sleeps when the clock has caught up again.
        clock.Shift = TimeSpan.FromDays(-1);
        await Task.Delay(4 * row.Period);
        clock.Shift = TimeSpan.FromDays(367);
        await UntilAsync(() => host.Received.Ticks.Any(static number => number > 366 * TimeSpan.SecondsPerDay), host.Log.Warnings);
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;
    }
}
