using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.Time.Testing;

namespace MultiDc.Consul.Tests.DotNet;

public sealed class DiscoveryTests : IDisposable
{
    private readonly FakeTimeProvider time = new();
    private readonly InMemoryMultiDc store;

    public DiscoveryTests() => store = new(time, shardCount: 1);

    public void Dispose() => store.Dispose();

    [Fact]
    public async Task An_http_client_follows_the_healthy_instances()
    {
        await using var a = await StartOrdersAsync("a");
        await using var b = await StartOrdersAsync("b");
        await using var c = await StartOrdersAsync("c");
        await StatusesAsync("passing passing passing");
        var faults = new ClientFaults();
        await using var caller = await WebApp.StartAsync(store.CreateClient(faults), PageExamples.Discover);
        await WebApp.ReachAsync(caller.Orders, "a b c");

        (a.Health, b.Health) = (HealthStatus.Unhealthy, HealthStatus.Degraded);
        await WebApp.ReachAsync(caller.Orders, "c", Tick);
        c.Health = HealthStatus.Unhealthy;
        await WebApp.ReachAsync(caller.Orders, "b", Tick);

        a.Health = HealthStatus.Healthy;
        await WebApp.ReachAsync(caller.Orders, "a", Tick);
        faults.IsUnavailable = true;
        store.ForgetChanges();
        await WebApp.ReachAsync(caller.Orders, "a");
    }

    [Fact]
    public async Task Yarp_spreads_requests_over_the_instances()
    {
        await using var a = await StartOrdersAsync("a");
        await using var b = await StartOrdersAsync("b");
        await StatusesAsync("passing passing");
        await using var proxy = await WebApp.StartAsync(
            store.Client,
            static builder =>
            {
                builder.Configuration.Sources.Add(new Microsoft.Extensions.Configuration.Memory.MemoryConfigurationSource());
                builder.Configuration["ReverseProxy:Routes:all:ClusterId"] = "orders";
                builder.Configuration["ReverseProxy:Routes:all:Match:Path"] = "{**rest}";
                builder.Configuration["ReverseProxy:Clusters:orders:Destinations:any:Address"] = "http://orders";
                PageExamples.Proxy(builder);
            },
            static app => app.MapReverseProxy());
        using var http = new HttpClient { BaseAddress = new(proxy.Url) };
        await WebApp.ReachAsync(http, "a b");
        await a.DisposeAsync();
        await WebApp.ReachAsync(http, "b");
    }

    [Fact]
    public async Task An_instance_that_is_cut_off_turns_critical_leaves_and_returns()
    {
        var faults = new ClientFaults();
        await using var orders = await StartOrdersAsync("a", store.CreateClient(faults));
        await StatusesAsync("passing");
        await using var face = await WebApp.StartAsync(store.Client, static _ => { }, PageExamples.Serve);
        using var http = new HttpClient { BaseAddress = new(face.Url) };
        var port = new Uri(orders.Url).Port;
        Assert.Contains($"\"ID\":\"orders-127.0.0.1-{port}\"",
            await http.GetStringAsync(new Uri("/v1/health/service/orders?passing", UriKind.Relative)));

        faults.IsUnavailable = true;
        await StatusesAsync("critical", Tick);
        await StatusesAsync("", Tick);
        faults.IsUnavailable = false;
        await StatusesAsync("passing", Tick);
        await orders.DisposeAsync();
        Assert.Empty(await store.Client.ListServicesAsync());
    }

    [Fact]
    public async Task Other_names_are_left_to_the_configuration_and_to_dns()
    {
        await using var orders = await StartOrdersAsync("a");
        await StatusesAsync("passing");
        ServiceEndpointResolver resolver = null!;
        await using var caller = await WebApp.StartAsync(
            store.Client,
            static builder =>
            {
                // As Aspire's defaults do, before MultiDc's provider is added.
                builder.Services.AddServiceDiscovery();
                builder.Configuration.Sources.Add(new Microsoft.Extensions.Configuration.Memory.MemoryConfigurationSource());
                builder.Configuration["Services:stock:http:0"] = "http://localhost:1234";
                PageExamples.Discover(builder);
            },
            app => resolver = app.Services.GetRequiredService<ServiceEndpointResolver>());
        Assert.Contains(orders.Url, await ResolveAsync("https+http://orders"));
        Assert.Contains("localhost:1234", await ResolveAsync("http://stock"));
        Assert.Contains("shop.invalid", await ResolveAsync("http://shop.invalid"));

        async Task<string> ResolveAsync(string name) =>
            $"{Assert.Single((await resolver.GetEndpointsAsync(name, default)).Endpoints).EndPoint}";
    }

    [Theory]
    [InlineData("https+http", null, "https:1")]
    [InlineData("http+https", null, "http:2")]
    [InlineData("https+http", "http", "http:2")]
    [InlineData("http+https", "https", "https:1")]
    [InlineData("http", "https", "")]
    public async Task The_first_scheme_that_is_allowed_and_has_instances_is_used(string asked, string? allowed, string found)
    {
        await store.Client.CreateKeyspaceAsync("consul", 1);
        foreach (var (at, scheme) in ((string[])["https", "http"]).Index())
        {
            var one = new Services.Registration("dc1", "dc1", "orders", scheme)
            {
                Address = "127.0.0.1", Port = at + 1, Meta = { ["scheme"] = scheme },
            };
            await store.Client.WriteAsync("consul", Do.PutBytes(one.Key, one.ToBytes()));
        }

        ServiceEndpointResolver resolver = null!;
        await using var caller = await WebApp.StartAsync(
            store.Client,
            builder => builder.Services.AddMultiDcServiceDiscovery().Configure<ServiceDiscoveryOptions>(
                options => (options.AllowAllSchemes, options.AllowedSchemes) = (allowed is null, [allowed ?? ""])),
            app => resolver = app.Services.GetRequiredService<ServiceEndpointResolver>());
        var endpoints = (await resolver.GetEndpointsAsync($"{asked}://orders", default)).Endpoints.Select(static one => $"{one.EndPoint}");
        Assert.Equal(found, string.Concat(endpoints.Where(static one => one.Contains("127"))).Replace("//127.0.0.1:", "").TrimEnd('/'));
    }

    [Theory]
    [InlineData("localhost:30000", true)]
    [InlineData("[::1]:30000", true)]
    [InlineData("silo.invalid:30000", false)]
    public async Task The_loopback_address_of_another_datacenter_counts_only_on_one_machine(string gateway, bool isFound)
    {
        await store.Client.CreateKeyspaceAsync("consul", 1);
        var far = new Services.Registration("dc2", "dc2", "orders", "o") { Address = "127.0.0.1", Port = 7 };
        await store.Client.WriteAsync("consul", Do.PutBytes(far.Key, far.ToBytes()));
        ServiceEndpointResolver resolver = null!;
        await using var caller = await WebApp.StartAsync(
            LinkedClient.Of(store.Client, gateway), PageExamples.Discover,
            app => resolver = app.Services.GetRequiredService<ServiceEndpointResolver>());
        var found = Assert.Single((await resolver.GetEndpointsAsync("http://orders", default)).Endpoints);
        Assert.Equal(isFound, $"{found.EndPoint}".Contains("127.0.0.1"));
    }

    [Fact]
    public async Task Hosts_with_one_id_and_both_schemes_are_found_in_any_case()
    {
        await using var first = await StartAsync("192.0.2.1");
        await using var second = await StartAsync("192.0.2.2");
        await StatusesAsync("passing passing");
        ServiceEndpointResolver resolver = null!;
        await using var caller = await WebApp.StartAsync(
            store.Client, PageExamples.Discover, app => resolver = app.Services.GetRequiredService<ServiceEndpointResolver>());
        var found = (await resolver.GetEndpointsAsync("https://orders", default)).Endpoints.Select(static one => one.EndPoint);
        Assert.Equal("https://192.0.2.1:7/ https://192.0.2.2:7/", string.Join(' ', found));

        Task<WebApp> StartAsync(string address) => WebApp.StartAsync(store.Client, builder => builder.Services
            .AddSingleton<IServer, BothSchemes>().AddMultiDcService("OrDers", options => (options.Id, options.Address) = ("o", address)));
    }

    [Fact]
    public void Wrong_options_are_named_at_once()
    {
        var wrong =
            Assert.Throws<OptionsValidationException>(static () => new ServiceCollection().AddMultiDcService("orders", static options =>
            (options.Port, options.Address, options.TimeToLive, options.Keyspace) = (70_000, "http://x", TimeSpan.Zero, "A B")));
        Assert.Equal(["Keyspace", "TimeToLive", "Port", "Address"], wrong.Failures.Select(static failure => failure.Split(' ')[0]));
    }

    private void Tick() => time.Advance(TimeSpan.FromSeconds(1));

    private Task<WebApp> StartOrdersAsync(string name, IMultiDcClient? client = null) =>
        WebApp.StartOrdersAsync(client ?? store.Client, name, builder =>
    {
        builder.Services.AddSingleton<TimeProvider>(time);
        PageExamples.Register(builder);
    });

    private async Task StatusesAsync(string statuses, Action? step = null)
    {
        await Wait.UntilAsync("the keyspace exists", () => store.Client.ListKeyspacesAsync(), static all => all?.Count > 1);
        await Wait.UntilAsync(
            $"the instances are '{statuses}'",
            async () =>
            {
                step?.Invoke();
                return string.Join(' ', (await store.Client.ListServicesAsync("orders")).Select(static one => one.Status));
            },
            now => now == statuses);
    }

    private sealed class BothSchemes : IServer
    {
        public IFeatureCollection Features { get; } = new FeatureCollection
        {
            [typeof(IServerAddressesFeature)] = new ServerAddressesFeature { Addresses = { "https://*:7", "http://*:8" } },
        };

        public Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
            where TContext : notnull => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public void Dispose()
        {
        }
    }
}
