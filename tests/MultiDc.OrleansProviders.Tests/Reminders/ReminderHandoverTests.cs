using System.Collections.Concurrent;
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
    private bool claimsTicks = true;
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

    [Fact]
    public async Task A_silo_with_many_reminders_checks_many_at_once()
    {
        var keys = new ApplicationKeys("default");
        foreach (var one in Enumerable.Range(0, 2000).Select(static number => ReminderTableTests.Row(GrainId.Create("probe", $"{number}"))))
        {
            var value = StoredValue.OfJson(StoredReminder.Of(one));
            await Keyspace.BatchAsync([Do.PutBytes(keys.Reminder(one.GrainId, one.ReminderName), value)]);
        }

        // A check ends with its first failure, so only the reads that began together arrive.
        var read = new ConcurrentDictionary<string, RejectionReason?>();
        Faults.OnRead = (_, key) =>
            key.Span.StartsWith("default/ticks/"u8) ? read.GetOrAdd(Convert.ToHexString(key.Span), RejectionReason.AccessDenied) : null;
        await using var silo = await StartAsync("one", typeof(ProbeGrain));
        await UntilAsync(() => silo.Log.Has(6377), silo.Log.Warnings);
        Assert.Equal(40, read.Count);
    }

    [Fact]
    public async Task A_silo_that_claims_no_ticks_leaves_none_to_catch_up()
    {
        claimsTicks = false;
        await using var silo = await StartAsync("one");
        await silo.Services.GetRequiredService<IReminderTable>().UpsertRow(row);
        var tick = new TickStatus(row.StartAt, row.Period, row.StartAt);
        Assert.False(await silo.Services.GetRequiredService<TickClaims>().IsMissedAsync(row.GrainId, row.ReminderName, tick, default));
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
        silo.Configure<ClusterOptions>(options => options.ClusterId = cluster).WithClusterGrains()
            .UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService(options => options.ClaimTicks = claimsTicks)
            .AddOutgoingGrainCallFilter(RejectFirstAttemptAsync).AddIncomingGrainCallFilter(FailLikeNestedCallAsync);
        silo.Services.AddSingleton(Store.CreateClient(Faults))
            .AddKeyedSingleton<TimeProvider>("Orleans.Reminders", new FakeTimeProvider(row.StartAt.AddSeconds(1) + row.Period));
    }));
}
