using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Tests.Hosting;

/// <summary>Clients beside each other, and their ends. Their gateway is a port of this test at which nobody listens.</summary>
public sealed class SeparateClientTests : IDisposable
{
    private readonly Socket silent = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public SeparateClientTests() => silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));

    public void Dispose() => silent.Dispose();

    [Fact]
    public async Task Each_client_has_its_own_locks_meters_and_check_and_ends_with_the_host()
    {
        var builder = ClientChoiceTests.Builder($"ConnectionStrings:multidc={At("a")} ConnectionStrings:keyed={At("b")}");
        builder.Services.TryAddMultiDcClient().AddHealthChecks().AddMultiDc();
        builder.AddKeyedMultiDcClient("keyed");
        using var host = builder.Build();
        var services = host.Services;
        IMultiDcClient[] clients =
            [services.GetMultiDcClient(), services.GetMultiDcClient("keyed"), services.GetMultiDcClient(null, At("c"))];
        Assert.Equal(3, clients.Distinct().Count());
        Assert.Same(clients[0], services.GetRequiredService<IMultiDcClient>());
        Assert.Same(clients[1], services.GetRequiredKeyedService<IMultiDcClient>("keyed"));
        Assert.Same(clients[2], services.GetMultiDcClient("", At("c")));
        Assert.Throws<OptionsValidationException>(() => services.GetMultiDcClient("keyed", At("c")));
        Assert.Same(services.GetRequiredKeyedService<IMultiDcLocks>("keyed"), services.GetMultiDcLocks("keyed"));
        Assert.NotSame(services.GetMultiDcLocks(), services.GetMultiDcLocks("keyed"));

        var meter = services.GetRequiredKeyedService<SeparateClient>("keyed").Services.GetRequiredService<LinkMetrics>().Meter;
        Assert.Equal([new("client", "keyed")], meter.Tags!);
        Assert.Same(services.GetRequiredService<IMeterFactory>(), meter.Scope);
        var checks = services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations;
        Assert.Equal(["multidc", "multidc_keyed"], checks.Select(static check => check.Name));
        Assert.All(checks, check => Assert.NotNull(check.Factory(services)));

        await host.StartAsync();
        Task[] waiting =
        [
            .. clients.Select(static client => client.GetAsync("default", "k", Timeout.InfiniteTimeSpan)),
            services.GetMultiDcLocks(null, At("c")).AcquireAsync("l"),
        ];
        await host.StopAsync();
        foreach (var call in waiting)
        {
            await Assert.ThrowsAsync<ObjectDisposedException>(() => call.WaitAsync(TimeSpan.FromMinutes(1)));
        }
    }

    [Fact]
    public void A_check_that_the_application_adds_too_is_there_once()
    {
        var builder = ClientChoiceTests.Builder($"ConnectionStrings:shop={At("a")}");
        builder.AddMultiDcClient("shop").Services.AddHealthChecks().AddMultiDc(tags: ["ready"]);
        using var host = builder.Build();
        var checks = host.Services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations;
        Assert.Equal(["ready"], Assert.Single(checks).Tags);
    }

    [Fact]
    public async Task Connecting_to_nobody_fails_with_a_remedy()
    {
        var failed = await Assert.ThrowsAsync<MultiDcUnavailableException>(() => MultiDcConnection.ConnectAsync($"{At("a")};Timeout=0.05"));
        Assert.Equal(RejectionReason.Unavailable, failed.Reason);
        Assert.Contains("Gateways", failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Disposing_of_a_connection_ends_its_calls_and_its_locks()
    {
        var client = MultiDcConnection.Create(MultiDcClientOptions.Parse(At("a")));
        var (read, acquired) = (client.GetAsync("default", "k", Timeout.InfiniteTimeSpan), client.Locks.AcquireAsync("l"));
        await client.DisposeAsync();
        await client.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => read.WaitAsync(TimeSpan.FromMinutes(1)));
        var ended = await Assert.ThrowsAsync<ObjectDisposedException>(() => client.Locks.AcquireAsync("l"));
        Assert.Equal(nameof(MultiDcLocks), ended.ObjectName);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => acquired.WaitAsync(TimeSpan.FromMinutes(1)));
    }

    private string At(string datacenter) => $"Gateways={datacenter}={silent.LocalEndPoint}";
}
