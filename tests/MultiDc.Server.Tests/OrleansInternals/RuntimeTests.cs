using System.Collections;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.OrleansInternals;
using MultiDc.Server.OrleansInternals;
using MultiDc.Testing.Cluster;
using Orleans.Runtime.MembershipService.SiloMetadata;

namespace MultiDc.Server.Tests.OrleansInternals;

/// <summary>The types that are used by name must also play their expected roles in a running silo.</summary>
[Collection(nameof(PlainOrleans))]
[Trait("Tier", "quick")]
[Trait("Orleans", "internals")]
[Trait("Check", "true")]
public sealed class RuntimeTests(PlainOrleans orleans)
{
    [Fact]
    public async Task Metadata_that_the_cache_lacks_is_fetched()
    {
        var silo = orleans.Details.SiloAddress;
        var cache = orleans.Services.GetRequiredService<ISiloMetadataCache>();
        var source = new OrleansMetadataSource(cache, orleans.Services);
        await Poll.UntilAsync(
            "Orleans' own fetch", () => Task.FromResult(source.IsMissing(silo)), static isMissing => !isMissing, static _ => "no metadata",
            TimeSpan.FromMinutes(1));
        ((IDictionary)cache.GetType().GetField("_metadata", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(cache)!).Clear();

        await source.FetchAsync(silo);

        Assert.Equal("east", cache.GetSiloMetadata(silo).Metadata["zone"]);
        Assert.True(source.IsMissing(SiloAddress.New(silo.Endpoint, silo.Generation + 1)));
    }

    [Fact]
    public void The_table_of_localhost_clustering_is_recognized() =>
        Assert.True(ProviderTypes.IsDevelopmentTable(orleans.Services.GetRequiredService<IMembershipTable>()));

    [Theory]
    [InlineData("Orleans.Storage.MemoryGrainStorage, Orleans.Persistence.Memory")]
    [InlineData("Orleans.Runtime.ReminderService.InMemoryReminderTable, Orleans.Reminders")]
    [InlineData("Orleans.Providers.MemoryAdapterFactory`1, Orleans.Streaming")]
    [InlineData("Orleans.TestingHost.FaultInjectionGrainStorage, Orleans.TestingHost")]
    public void Providers_in_memory_are_recognized_and_need_no_service_id(string name)
    {
        var provider = Type.GetType(name, throwOnError: true)!;

        Assert.Contains(provider.GetInterfaces(), ProviderTypes.IsContract);
        Assert.False(ProviderTypes.MayUseServiceId(provider));
    }

    [Fact]
    public void The_tracing_filter_is_built_in_and_a_wrapped_delegate_is_not() => Assert.Equal(
        [true, false], orleans.Services.GetServices<IIncomingGrainCallFilter>().Select(one => OrleansFilters.IsBuiltIn(one.GetType())));

    [Fact]
    public async Task A_connecting_client_calls_only_permitted_interfaces()
    {
        using var client = orleans.BuildClient();
        await client.StartAsync();
        await client.StopAsync();

        var called = orleans.Calls.Where(static call => ClientIds.IsExternal(call.Source)).Select(static call => call.Interface).ToList();
        Assert.NotEmpty(called);
        Assert.All(called, static type => Assert.True(ClientInterfaces.IsNeeded(type.FullName!)));
    }
}
