using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>MultiDc in an application with a request context and grain call filters of its own.</summary>
[Trait("Tier", "cluster")]
public sealed class ApplicationCallsTests
{
    [Fact]
    public async Task Neither_the_context_nor_the_filters_of_an_application_touch_the_calls_of_MultiDc()
    {
        var filter = new TenantFilter();
        await using var cluster = await BriefCluster.StartAsync(new()
        {
            ShardCount = 1,
            Datacenters = ["dc1"],
            SilosPerDatacenter = 1,
            ConfigureSilo = silo => silo
                .AddIncomingGrainCallFilter(filter).AddIncomingGrainCallFilter<TenantFilter>().AddIncomingGrainCallFilter(filter.Invoke)
                .AddOutgoingGrainCallFilter(filter),
            ConfigureClientServices = services => services.AddSingleton<IOutgoingGrainCallFilter>(_ => filter),
        });
        await cluster.WaitUntilAllRunAsync();
        Assert.Equal(3, cluster.Log.Lines.Count(static line => line.Contains("does not see calls to MultiDc", StringComparison.Ordinal)));

        // Orleans has no serializer for it, so every call that takes it along fails.
        var tenant = new Tenant();
        RequestContext.Set("tenant", tenant);
        foreach (var client in (IMultiDcClient[])[cluster.Client, cluster.Silos[0].Services.GetRequiredService<IMultiDcClient>()])
        {
            var patience = TimeSpan.FromSeconds(30);
            var written = Assert.IsType<Applied>(await client.PutAsync("default", "k", "v", patience));
            Assert.IsType<ReadServed>(await client.GetAsync("default", "k", patience));
            Assert.Single(await client.ScanAsync("default", "k", patience).ToArrayAsync());
            Assert.Single((await client.WatchKeyAsync("default", "k", WatchStart.After(new Revision(written.Revision.Value - 1)), patience)
                .FirstAsync()).Events);
            Assert.All(await client.GetStatusAsync(), static status => Assert.DoesNotContain(nameof(Tenant), status.Detail));
        }

        // This call is not asynchronous, so nothing else restores the caller's context.
        Assert.True(cluster.ClientServices.GetRequiredService<Routing.Links.IDatacenterLinks>().TryGetLink(new("dc1"), out var link));
        Assert.True(link.TryGetGrain<Grains.IPingGrain>("own", out var ping));
        await ping.PingAsync();
        Assert.Same(tenant, RequestContext.Get("tenant"));

        // The filters still see all other calls.
        RequestContext.Clear();
        await cluster.Grains.GetGrain<IManagementGrain>(0).GetHosts();
        Assert.Equal(["in", "in", "out"], filter.Seen.Order());
    }

    private sealed class Tenant;

    private sealed class TenantFilter : IIncomingGrainCallFilter, IOutgoingGrainCallFilter
    {
        public ConcurrentBag<string> Seen { get; } = [];

        public Task Invoke(IIncomingGrainCallContext context) => Check(context, "in");

        Task IOutgoingGrainCallFilter.Invoke(IOutgoingGrainCallContext context) => Check(context, "out");

        private Task Check(IGrainCallContext context, string direction)
        {
            if (context.MethodName == nameof(IManagementGrain.GetHosts))
            {
                Seen.Add(direction);
            }

            var called = context is IIncomingGrainCallContext ? context.Grain.GetType() : context.Request.GetInterfaceType();
            return called.FullName!.StartsWith("Orleans.", StringComparison.Ordinal)
                ? context.Invoke()
                : throw new UnauthorizedAccessException("no tenant");
        }
    }
}
