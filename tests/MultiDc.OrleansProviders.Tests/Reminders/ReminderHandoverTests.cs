using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using MultiDc.OrleansProviders.Reminders;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansProviders.Tests.GlobalGrains;
using MultiDc.OrleansProviders.Tests.Silos;
using Orleans.Configuration;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Reminders;

/// <summary>The reminders' clock stands still, a second after tick 1 was due. So no timer of Orleans fires.</summary>
[Trait("Tier", "cluster")]
public sealed class ReminderHandoverTests : ProviderTests
{
    private readonly ReminderEntry row = ReminderTableTests.Row(GrainId.Create("probe", "ada"));
    private int attempts;

    [Fact]
    public async Task A_tick_that_was_due_during_a_restart_runs_once_in_the_cluster_that_has_its_class()
    {
        var keys = new ApplicationKeys("default");
        var tickKey = keys.LastTick(row.GrainId, row.ReminderName);
        var stored = await Keyspace.BatchAsync(
        [
            Do.PutBytes(keys.Reminder(row.GrainId, row.ReminderName), StoredValue.OfJson(StoredReminder.Of(row))),
            Do.PutBytes(tickKey, StoredValue.OfJson(new LastTick(row.StartAt, null))),
        ]);

        await using var old = await StartAsync("old");
        await UntilAsync(() => old.Log.Of(6375).Length > 0, old.Log.Warnings);
        Assert.Equal(stored.Revision, (await Keyspace.GetEntryAsync(tickKey))!.ModifyRevision);

        await using var upgraded = await StartAsync("upgraded", typeof(ProbeGrain));
        await UntilAsync(() => upgraded.Log.Of(6378).Length > 0 || upgraded.Received.Ticks.Count > 1, upgraded.Log.Warnings);
        Assert.Equal([1L], upgraded.Received.Ticks);
        Assert.Equal(2, attempts);
    }

    private static async Task FailLikeNestedCallAsync(IIncomingGrainCallContext call)
    {
        await call.Invoke();
        if (call.MethodName == nameof(IRemindable.ReceiveReminder))
        {
            throw TickDeliveryTests.Rejection();
        }
    }

    private Task RejectFirstAttemptAsync(IOutgoingGrainCallContext call) =>
        call.MethodName == nameof(IRemindable.ReceiveReminder) && ++attempts == 1 ? throw TickDeliveryTests.Rejection() : call.Invoke();

    private Task<AppHost> StartAsync(string cluster, params Type[] classes) => AppHost.StartAsync(builder => builder.UseOrleans(silo =>
    {
        World.KeepClasses(silo, classes);
        silo.Configure<ClusterOptions>(options => options.ClusterId = cluster)
            .UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService()
            .AddOutgoingGrainCallFilter(RejectFirstAttemptAsync).AddIncomingGrainCallFilter(FailLikeNestedCallAsync);
        silo.Services.AddSingleton(Store.CreateClient())
            .AddKeyedSingleton<TimeProvider>("Orleans.Reminders", new FakeTimeProvider(row.StartAt.AddSeconds(1) + row.Period));
    }));
}
