using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders;
using Orleans.TestingHost;

namespace MultiDc.TestingHost.Tests.Queries;

/// <summary>The tests and recipes of docs/develop/queries.md, with MultiDc in memory.</summary>
[Trait("Tier", "cluster")]
public sealed class QueriesPageTests
{
    private static readonly WriteFault Refusal = WriteFault.Reject(RejectionReason.QuotaExceeded);

    // The steps share the page's silo.
    [Fact]
    public async Task An_application_finds_its_grains_and_follows_the_recipes()
    {
        #region test
        using var multiDc = new InMemoryMultiDc();
        var builder = new InProcessTestClusterBuilder(initialSilosCount: 1);
        builder.ConfigureSilo((_, silo) =>
        {
            multiDc.AddTo(silo.Services);
            silo.AddMultiDcGrainStorageAsDefault(options => options.Application = "shop").UseMultiDcGlobalGrains();
            silo.AddMultiDcGrainIndex(OrderIndexes.ByCustomer).AddMultiDcGrainIndex(OrderIndexes.ByTotal);
        });
        await using var cluster = builder.Build();
        await cluster.DeployAsync();

        var queries = cluster.Silos[0].ServiceProvider.GetRequiredService<IGrainQueries>();
        await queries.WaitForIndexAsync(OrderIndexes.ByCustomer).WaitAsync(TimeSpan.FromMinutes(2));

        await cluster.Client.GetGrain<IOrderGrain>("1").PlaceAsync("ada", 30);
        var found = await queries.FindAsync(OrderIndexes.ByCustomer, "ada").SingleAsync();
        Assert.Equal(30, found.State.Total);
        #endregion

        await QueriesPage.RunAsync(queries, cluster.Client);
        await RequireResumedMigrationAsync(multiDc, queries, cluster.Client);
        await RequireNoTraceOfADeletedAddressAsync(multiDc.Client.Keyspace("default"), cluster.Client);
        await RequireOneUserOfAnAddressAsync(cluster.Client);
        await RequireRecoveryOfAnInterruptedAssignmentAsync(multiDc.Faults, cluster.Client);
        await RequireRefusalOfALateAssignmentAsync(multiDc.Faults, cluster.Client);

        var users = await queries.ScanAsync<UserGrain, User>().Where(static user => user.State.Email is not null).ToListAsync();
        Assert.Equal(
            ["ada new@example.com", "bob ada@example.com", "cy retried@example.com", "eve abandoned@example.com", "gil late@example.com"],
            users.Select(static user => $"{user.Id.Key} {user.State.Email}"));
    }

    private static async Task RequireResumedMigrationAsync(InMemoryMultiDc multiDc, IGrainQueries queries, IGrainFactory grains)
    {
        // The orders "2" and "4" follow these.
        await Task.WhenAll(Enumerable.Range(100, 50).Select(number => grains.GetGrain<IOrderGrain>($"{number}").PlaceAsync("cy", number)));
        var keyspace = multiDc.Client.Keyspace("default");
        multiDc.Faults.OnWrite = (_, write) => WritesState(write, "order/125") ? Refusal : null;
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => OrderMigration.MigrateOrdersAsync(queries, grains, keyspace));
        multiDc.Faults.OnWrite = null;

        // The second run would migrate this order again if it ignored the cursor.
        await grains.GetGrain<IOrderGrain>("119").PlaceAsync("cy", 119);
        await OrderMigration.MigrateOrdersAsync(queries, grains, keyspace);
        await grains.GetGrain<IOrderGrain>("deleted").MigrateAsync();

        var orders = await queries.ScanAsync<OrderGrain, Order>().ToListAsync();
        Assert.Equal(52, orders.Count);
        Assert.Equal("119", Assert.Single(orders, static order => order.State.Currency != "EUR").Id.Key.ToString());
    }

    private static async Task RequireNoTraceOfADeletedAddressAsync(MultiDcKeyspace keyspace, IGrainFactory grains)
    {
        const string address = "gone@example.com";
        Assert.True(await QueriesPage.AssignAsync(grains, "hal", address));
        await QueriesPage.EmailsOf(grains).ClearAsync(address);
        Assert.False(await QueriesPage.AssignAsync(grains, "ida", address));

        await QueriesPage.DeleteUserAsync(grains, "hal", address);

        var entries = await keyspace.ScanAsync("shop/").ToListAsync();
        Assert.DoesNotContain(entries, static one => one.KeyText().StartsWith("shop/state/{email/", StringComparison.Ordinal));
        Assert.DoesNotContain(entries, static one => one.Key.Span.IndexOf("gone"u8) >= 0 || one.Value.Span.IndexOf("gone"u8) >= 0);
    }

    private static async Task RequireOneUserOfAnAddressAsync(IGrainFactory grains)
    {
        Assert.True(await QueriesPage.AssignAsync(grains, "ada", "ada@example.com"));
        Assert.True(await QueriesPage.AssignAsync(grains, "ada", "ada@example.com"));
        Assert.False(await QueriesPage.AssignAsync(grains, "bob", "ADA@example.com"));

        Assert.True(await QueriesPage.AssignAsync(grains, "ada", "new@example.com"));
        Assert.True(await QueriesPage.AssignAsync(grains, "bob", "ada@example.com"));
        Assert.False(await QueriesPage.AssignAsync(grains, "ada", "ada@example.com"));
    }

    private static async Task RequireRecoveryOfAnInterruptedAssignmentAsync(ClientFaults faults, IGrainFactory grains)
    {
        await InterruptAsync(faults, grains, "cy", "retried@example.com", WriteFault.AnswerLost);
        Assert.False(await QueriesPage.AssignAsync(grains, "dan", "retried@example.com"));
        Assert.True(await QueriesPage.AssignAsync(grains, "cy", "retried@example.com"));

        await InterruptAsync(faults, grains, "dan", "abandoned@example.com", Refusal);
        Assert.True(await QueriesPage.AssignAsync(grains, "eve", "abandoned@example.com"));
    }

    private static async Task RequireRefusalOfALateAssignmentAsync(ClientFaults faults, IGrainFactory grains)
    {
        var user = grains.GetGrain<IUserGrain>("fay");
        var stamp = await user.GetStampAsync();
        await InterruptAsync(faults, grains, "fay", "late@example.com", Refusal);
        Assert.True(await QueriesPage.AssignAsync(grains, "gil", "late@example.com"));

        // This is the call that the first assignment would have made if it had only been delayed.
        await Assert.ThrowsAsync<InvalidOperationException>(() => user.SetEmailAsync("late@example.com", stamp));
        Assert.Null(await user.GetEmailAsync());
    }

    // The claim is written, and the user's write fails.
    private static async Task InterruptAsync(ClientFaults faults, IGrainFactory grains, string userId, string address, WriteFault fault)
    {
        faults.OnWrite = (_, write) => WritesState(write, $"user/{userId}") ? fault : null;
        await Assert.ThrowsAnyAsync<OrleansException>(() => QueriesPage.AssignAsync(grains, userId, address));
        faults.OnWrite = null;
    }

    private static bool WritesState(WriteOperation write, string grain) => write is BatchOperation batch && batch.Then.Any(step =>
        step is PutOperation && Encoding.UTF8.GetString(step.Key.Span).StartsWith($"shop/state/{{{grain}}}/", StringComparison.Ordinal));
}
