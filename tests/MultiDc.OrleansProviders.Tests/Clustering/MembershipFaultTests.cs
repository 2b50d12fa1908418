using Orleans.Messaging;
using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Clustering;

[Trait("Tier", "quick")]
public sealed class MembershipFaultTests : ClusteringTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_cleanup_and_a_write_that_cross_both_take_effect(bool isCleanupSlow)
    {
        var read = await InsertAsync(Row(1, SiloStatus.Dead));
        Task CleanAsync() => Table.CleanupDefunctSiloEntriesAsync(Noon);
        async Task JoinAsync() => Assert.True(await Table.InsertRowAsync(Row(2), read.Version.Next()));
        Faults.NextWrites(WriteFault.Custom(async send =>
        {
            await (isCleanupSlow ? JoinAsync() : CleanAsync());
            return await send();
        }));
        await (isCleanupSlow ? CleanAsync() : JoinAsync());
        Assert.Equal(Address(2), (await Table.ReadAllAsync()).Members.Single().Item1.SiloAddress);
    }

    [Fact]
    public async Task A_write_that_fails_throws_and_never_says_false()
    {
        var next = (await Table.ReadAllAsync()).Version.Next();
        Faults.NextWrites(WriteFault.Reject(RejectionReason.Unavailable), WriteFault.AnswerLost);
        await Assert.ThrowsAsync<MultiDcRejectedException>(() => Table.InsertRowAsync(Row(1), next));
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(() => Table.InsertRowAsync(Row(1), next));
        Assert.Single((await Table.ReadAllAsync()).Members);
    }

    [Fact]
    public async Task A_silo_without_permissions_is_told_to_get_write_and_a_client_to_get_read()
    {
        Faults.NextReads(RejectionReason.AccessDenied, RejectionReason.AccessDenied);
        var ofSilo = await Assert.ThrowsAsync<MultiDcRejectedException>(() => Table.InitializeMembershipTableAsync(true));
        Assert.EndsWith("multidc access grant USER write default --prefix default/", ofSilo.Message);
        Assert.DoesNotContain("grant USER read", ofSilo.Message);

        var gateways = OrleansClient(static client => client.UseMultiDcClustering()).GetRequiredService<IGatewayListProvider>();
        var ofClient = await Assert.ThrowsAsync<MultiDcRejectedException>(gateways.InitializeGatewayListProvider);
        Assert.Contains("grant USER read", ofClient.Message);
    }

    [Fact]
    public async Task A_table_that_is_gone_does_not_begin_anew_by_itself_and_its_ETags_do_not_fit_the_next()
    {
        var former = (await Table.ReadAllAsync()).Version.Next();
        await Table.DeleteMembershipTableEntriesAsync("eu");
        await Table.UpdateIAmAliveAsync(Row(1));
        await Table.InitializeMembershipTableAsync(false);
        Assert.Contains("Stop all silos", (await Assert.ThrowsAsync<OrleansException>(() => Table.ReadAllAsync())).Message);
        await Assert.ThrowsAsync<OrleansException>(() => Table.InsertRowAsync(Row(1), former));

        await Table.InitializeMembershipTableAsync(true);
        Assert.False(await Table.InsertRowAsync(Row(1), former));
    }

    [Fact]
    public async Task No_new_table_is_made_beside_a_running_silo_and_a_silo_does_not_take_a_new_one_for_its_own()
    {
        var time = new HurriedTime();
        var starting = Silo(silo => silo.UseMultiDcClustering().Services.AddSingleton<TimeProvider>(time), "Orleans:ClusterId=eu")
            .GetRequiredService<IMembershipTable>();
        await InsertAsync(Row(1));
        await Keyspace.DeleteAsync("default/clusters/{eu}/table");
        await Table.UpdateIAmAliveAsync(new() { SiloAddress = Address(1), IAmAliveTime = time.GetUtcNow().UtcDateTime });
        var refusal = await Assert.ThrowsAsync<OrleansException>(() => starting.InitializeMembershipTableAsync(true));
        Assert.Contains("Stop all silos of the cluster, wait 90 s", refusal.Message);

        time.Advance(TimeSpan.FromSeconds(90));
        await starting.InitializeMembershipTableAsync(true);
        Assert.Contains("Stop all silos", (await Assert.ThrowsAsync<OrleansException>(() => Table.ReadAllAsync())).Message);
    }

    [Fact]
    public async Task A_slow_initialization_keeps_what_a_quicker_silo_has_written()
    {
        await Table.DeleteMembershipTableEntriesAsync("eu");
        Faults.NextWrites(WriteFault.Custom(async send =>
        {
            await Table.InitializeMembershipTableAsync(true);
            await InsertAsync(Row(1));
            return await send();
        }));
        await Table.InitializeMembershipTableAsync(true);
        Assert.Single((await Table.ReadAllAsync()).Members);
    }

    [Fact]
    public async Task Initialization_waits_for_MultiDc_and_says_so()
    {
        var time = new HurriedTime();
        Faults.NextReads(RejectionReason.Unavailable, RejectionReason.NotReady);
        Faults.NextWrites(WriteFault.RequestLost);
        var table = Hurried(time, "default");
        await table.InitializeMembershipTableAsync(true);
        Assert.Equal((0, 3, 3), ((await table.ReadAllAsync()).Version.Version, time.Delays.Count, Log.Of(6300).Length));
    }

    [Fact]
    public async Task Initialization_gives_up_after_a_minute_and_at_once_without_its_keyspace()
    {
        var time = new HurriedTime();
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => Hurried(time, "typo").InitializeMembershipTableAsync(true));
        Assert.Contains("multidc keyspace create typo", refusal.Message);
        Assert.Empty(time.Delays);

        Faults.IsUnavailable = true;
        var away = await Assert.ThrowsAsync<OrleansException>(() => Hurried(time, "default").InitializeMembershipTableAsync(true));
        Assert.Contains("has not answered for 00:01:00. Start MultiDc first", away.Message);
        Assert.Equal(60, time.Delays.Count);
    }

    [Fact]
    public async Task Gateways_are_the_active_silos_with_a_port_and_a_lost_table_keeps_the_old_list()
    {
        var closed = Row(3);
        closed.ProxyPort = 0;
        await InsertAsync(Row(1), Row(2, SiloStatus.Joining), closed, Row(4, SiloStatus.Dead), Row(5, SiloStatus.ShuttingDown));
        var gateways = GatewaysOf("eu");
        await gateways.InitializeGatewayListProviderAsync();
        Assert.Equal([new Uri("gwy.tcp://10.0.0.1:3001/7")], await gateways.GetGatewaysAsync());
        Assert.Equal(TimeSpan.FromMinutes(1), gateways.MaxStaleness);

        await Table.DeleteMembershipTableEntriesAsync("eu");
        await Assert.ThrowsAsync<OrleansException>(() => gateways.GetGatewaysAsync());
    }

    [Fact]
    public async Task A_client_with_a_mistyped_cluster_creates_nothing_and_says_what_it_looked_for()
    {
        var gateways = GatewaysOf("ue");
        await gateways.InitializeGatewayListProviderAsync();
        Assert.Empty(await gateways.GetGatewaysAsync());
        Assert.Single(await KeysAsync());
        Assert.Contains("default/clusters/{ue}/table", Assert.Single(Log.Of(6301)));
    }

    private IGatewayListProvider GatewaysOf(string clusterId) =>
        OrleansClient(static _ => { }, $"Orleans:ClusterId={clusterId}", "Orleans:Clustering:ProviderType=MultiDc")
            .GetRequiredService<IGatewayListProvider>();

    private IMembershipTable Hurried(TimeProvider time, string keyspace) =>
        Silo(silo => silo.UseMultiDcClustering(options => options.Keyspace = keyspace).Services.AddSingleton(time))
            .GetRequiredService<IMembershipTable>();
}
