using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Routing.Links;
using MultiDc.Testing;
using MultiDc.Testing.Links;
using MultiDc.TestingHost;
using Orleans.Hosting;

namespace MultiDc.Shop.Tests;

/// <summary>The web app on a free port of this machine, over a keyspace in memory.</summary>
internal sealed class RunningShop : IAsyncDisposable
{
    /// <summary>The time limit of a request. It outlasts a machine that stands still.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly WebApplication app;
    private readonly HttpClient http;
    private readonly InMemoryMultiDc data;
    private readonly bool ownsData;
    private int writes;

    private RunningShop(WebApplication app, InMemoryMultiDc data, bool ownsData)
    {
        this.app = app;
        this.data = data;
        this.ownsData = ownsData;
        Faults.OnWrite = (_, operation) =>
        {
            Interlocked.Increment(ref writes);
            if (Before is { } before && before.Key == Encoding.UTF8.GetString(operation.Key.Span))
            {
                Before = null;
                before.Do();
            }

            return null;
        };
        http = new() { BaseAddress = new(app.Urls.Single()) };
    }

    public ClientFaults Faults => data.Faults;

    /// <summary>The keyspace with the shop's data.</summary>
    public MultiDcKeyspace Keyspace => data.Client.Keyspace("default");

    /// <summary>Done once, just before a write of this key.</summary>
    public (string Key, Action Do)? Before { get; set; }

    /// <summary>How many writes were asked for.</summary>
    public int Writes => writes;

    /// <summary>The datacenters whose links are down.</summary>
    public HashSet<string> Down { get; private init; } = null!;

    /// <summary>Starts a shop. With <paramref name="beside"/>, it has the data of that one, as a shop in another datacenter has.</summary>
    public static async Task<RunningShop> StartAsync(
        TimeProvider? time = null, string environment = "Production", RunningShop? beside = null, bool transactions = true)
    {
        var (data, down) = (beside?.data ?? new InMemoryMultiDc(transactions: transactions), new HashSet<string>());
        var links = new FakeLinks(new("b"), [new("a"), new("b"), new("c")])
        {
            LinkTo = to => down.Contains(to.Value)
                ? new FakeLink(to) { IsUp = false } : new FakeLink(to) { RoundTripTime = TimeSpan.FromMilliseconds(1.5) },
        };
        var builder = WebApplication.CreateBuilder(new WebApplicationOptions { EnvironmentName = environment });
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Configuration["Shop:Patience"] = $"{Patience}";
        builder.UseOrleans(static silo => silo.UseLocalhostClustering(TestPorts.Next(), gatewayPort: 0)
            .UseMultiDcGlobalGrains(static options => (options.ServiceKey, options.LeaseTime) = ("claims", Patience)));

        // Leases and claims must not take the faults that a test has meant for carts.
        builder.Services.AddKeyedSingleton("claims", data.CreateClient());
        data.AddTo(builder.Services).AddSingleton<IDatacenterLinks>(links).AddShop();

        // The silo keeps the real clock.
        builder.Services.AddSingleton(services => ActivatorUtilities.CreateInstance<ShopStore>(services, time ?? TimeProvider.System));
        var app = builder.Build();
        app.MapShop();
        await app.StartAsync();
        return new(app, data, ownsData: beside is null) { Down = down };
    }

    /// <summary>A GET, or with a body a POST.</summary>
    /// <returns>The status and the body.</returns>
    public async Task<(int Status, string Body)> AskAsync(string path, string? body = null, string? requestId = null)
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, path);
        if (body is not null)
        {
            request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        }

        if (requestId is not null)
        {
            request.Headers.Add("Idempotency-Key", requestId);
        }

        using var response = await http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        if ((int)response.StatusCode >= 400 && path != "/health")
        {
            Assert.Equal("application/problem+json", response.Content.Headers.ContentType?.MediaType);
        }

        return ((int)response.StatusCode, text);
    }

    public Task<(int Status, string Body)> DeliverAsync(string article, int count, string requestId) =>
        AskAsync($"/stock/{article}/deliveries", $$"""{"count":{{count}}}""", requestId);

    public Task<(int Status, string Body)> AddAsync(string cart, string article, int count, string requestId) =>
        AskAsync($"/carts/{cart}/lines", $$"""{"article":"{{article}}","count":{{count}}}""", requestId);

    public Task<(int Status, string Body)> CheckOutAsync(string cart) => AskAsync($"/carts/{cart}/checkout", "");

    public async ValueTask DisposeAsync()
    {
        http.Dispose();
        await app.StopAsync();
        await app.DisposeAsync();
        if (ownsData)
        {
            data.Dispose();
        }
    }
}
