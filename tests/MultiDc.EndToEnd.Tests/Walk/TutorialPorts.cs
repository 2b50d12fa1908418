using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>
/// Tries every port of the production tutorial's processes without a credential, with a certificate of another CA, and as the user of
/// another application. A port that is not listed here fails the test.
/// </summary>
internal sealed class TutorialPorts(Newcomer newcomer) : IDisposable
{
    private const string Cart = "shop/state/{cart/ann}/cart";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly string[] Datacenters = ["east", "west", "north"];

    private readonly TestCertificates otherAuthority = new("another CA");

    // It even has the name of the administrator.
    private string Forged => field ??= otherAuthority.OfClient("admin");

    private string Blog => newcomer.PathOf("prod/certs/blog.pem");

    private string Web => newcomer.PathOf("prod/certs/web@shop.pem");

    public void Dispose() => otherAuthority.Dispose();

    /// <summary>The cart must exist, and all processes must be running.</summary>
    public async Task RequireClosedAsync()
    {
        await newcomer.FollowAsync([new("multidc app create blog --config ~/prod/admin.json --timeout 2m", IsProgram: false)]);
        var checks = new Dictionary<string, Func<IPEndPoint, Task>>();
        foreach (var (i, datacenter) in Datacenters.Index())
        {
            checks[$"tcp 127.{i + 1}.0.5:11121"] = TryMultiDcSiloPortAsync;
            checks[$"tcp 127.{i + 1}.0.5:30000"] = port => TryMultiDcGatewayAsync(port, datacenter);
            checks[$"tcp 127.{i + 1}.0.5:8090"] = TryConsoleAsync;
        }

        // The sample's own HTTP routes. Authenticating their callers is the application's job, as the tutorial says.
        string[] ofSample = ["tcp 127.1.0.6:5080", "tcp 127.2.0.6:5080"];
        string[] open = [.. newcomer.FindProcesses().SelectMany(ProcessPorts.Of)];
        foreach (var address in new[] { "127.1.0.6", "127.2.0.6" })
        {
            checks[$"tcp {address}:11111"] = TryApplicationSiloPortAsync;
            checks[$"tcp {address}:30000"] = TryApplicationGatewayAsync;

            // On a loopback address, the relay chooses a free port.
            var others = open.Except(checks.Keys).Except(ofSample);
            checks[Assert.Single(others, port => port.StartsWith($"tcp {address}:", StringComparison.Ordinal))] = TryRelayAsync;
        }

        Assert.Equal(checks.Keys.Concat(ofSample).Order(), open.Order());
        foreach (var (port, check) in checks)
        {
            await check(IPEndPoint.Parse(port["tcp ".Length..]));
        }

        await TryWebTierAsync();
    }

    // On a busy machine, the first refusal may only say that MultiDc has not answered yet. An admission fails at once.
    private static Task<string> RequireRefusalAsync(IPEndPoint port, string? certificate, string reason) => Poll.UntilAsync(
        $"{port} says '{reason}'",
        async () =>
        {
            var answer = await PortProbe.GreetAsync(port, certificate);
            Assert.True(answer.StartsWith(PortProbe.Refusal, StringComparison.Ordinal), $"{port} has admitted {certificate}: {answer}");
            return answer;
        },
        answer => answer.Contains(reason, StringComparison.Ordinal), static answer => answer, Patience);

    private static async Task RequireNoAccessToCartAsync(IMultiDcClient client)
    {
        var shop = client.Keyspace("shop").WithTimeout(Patience);
        Func<Task>[] calls =
        [
            () => shop.GetEntryAsync(Cart), () => shop.ScanAsync("shop/").ToListAsync().AsTask(),
            () => shop.PutAsync(Cart, "changed"), () => shop.DeleteAsync(Cart),
        ];
        foreach (var call in calls)
        {
            Assert.Equal(RejectionReason.AccessDenied, (await Assert.ThrowsAnyAsync<MultiDcRejectedException>(call)).Reason);
        }
    }

    private async Task TryStrangersAsync(IPEndPoint port)
    {
        Assert.StartsWith($"{PortProbe.Refusal}only connections with TLS", await PortProbe.GreetWithoutTlsAsync(port));
        await RequireRefusalAsync(port, null, "is missing");
        await RequireRefusalAsync(port, Forged, "not one of the CAs that are trusted");
    }

    private async Task TryMultiDcSiloPortAsync(IPEndPoint port)
    {
        await TryStrangersAsync(port);
        await RequireRefusalAsync(port, Blog, "only for silos");
    }

    // Every user may connect here, and then has only its own permissions.
    private async Task TryMultiDcGatewayAsync(IPEndPoint port, string datacenter)
    {
        await TryStrangersAsync(port);
        var options = MultiDcClientOptions.Parse($"Gateways={datacenter}={port}");
        (options.Tls.CaFile, options.Tls.CertificateFile) = (newcomer.PathOf("prod/certs/ca.pem"), Blog);
        await using var blog = MultiDcConnection.Create(options);
        await blog.Keyspace("default").WithTimeout(Patience).PutAsync("blog/cache/a", "its own");
        await RequireNoAccessToCartAsync(blog);
    }

    // No route of the console changes anything.
    private async Task TryConsoleAsync(IPEndPoint port)
    {
        Assert.Empty(await PortProbe.GreetWithoutTlsAsync(port));
        foreach (var certificate in new[] { null, Forged, Blog })
        {
            Assert.Equal([HttpStatusCode.Forbidden, HttpStatusCode.Forbidden], await AskConsoleAsync(certificate));
        }

        Assert.Equal([HttpStatusCode.OK, HttpStatusCode.OK], await AskConsoleAsync(newcomer.PathOf("prod/certs/admin.pem")));

        async Task<HttpStatusCode[]> AskConsoleAsync(string? certificate)
        {
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = PortProbe.OptionsOf(certificate) });
            var request = new JsonObject { ["keyspace"] = "shop", ["key"] = new JsonObject { ["text"] = Cart } };
            using var value = await http.PostAsJsonAsync($"https://{port}/api/data/value", request);
            using var history = await http.GetAsync($"https://{port}/api/incidents");
            return [value.StatusCode, history.StatusCode];
        }
    }

    private async Task TryApplicationSiloPortAsync(IPEndPoint port)
    {
        await TryStrangersAsync(port);
        await RequireRefusalAsync(port, Blog, "who is no silo of application 'shop'");
        await RequireRefusalAsync(port, Web, "who is no silo of application 'shop'");
    }

    private async Task TryApplicationGatewayAsync(IPEndPoint port)
    {
        await TryStrangersAsync(port);
        await RequireRefusalAsync(port, Blog, "who is no client of application 'shop'");

        // MultiDc knows only the root, so it finds this user only if the application passes the intermediate CA on.
        var ofTeam = otherAuthority.OfClientUnder(newcomer.PathOf("prod/certs/ca-key.pem"), "blog");
        await RequireRefusalAsync(port, ofTeam, "user 'blog', who is no client");
    }

    // The relay sends its version to a peer that it accepts, and reads nothing before that.
    private async Task TryRelayAsync(IPEndPoint port)
    {
        Assert.Empty(await PortProbe.GreetWithoutTlsAsync(port));
        foreach (var certificate in new[] { null, Forged, Blog, Web })
        {
            Assert.Empty(await PortProbe.GreetAsync(port, certificate));
        }
    }

    private async Task TryWebTierAsync()
    {
        var folder = newcomer.PathOf("prod/apps/web@shop/west");
        var settings = (await File.ReadAllTextAsync(Path.Combine(folder, "multidc.json"))).Replace("${ConfigFolder}", folder);
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddJsonStream(new MemoryStream(System.Text.Encoding.UTF8.GetBytes(settings)));
        builder.Configuration["Orleans:ClusterId"] = "shop-west";
        builder.UseOrleansClient(static client => client.UseMultiDcClustering(static options => options.Keyspace = "shop-cluster"));
        using var web = builder.Build();
        await web.StartAsync();

        Assert.Single(await web.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true));
        var client = web.Services.GetRequiredService<IMultiDcClient>();
        await client.Keyspace("default").WithTimeout(Patience).PutAsync("shop/cache/a", "its own");
        await RequireNoAccessToCartAsync(client);
        await web.StopAsync();
    }
}
