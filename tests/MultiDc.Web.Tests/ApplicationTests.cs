using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client.Hosting;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;
using Orleans;
using Orleans.Runtime;

namespace MultiDc.Web.Tests;

/// <summary>The web face in somebody else's ASP.NET Core application.</summary>
[Trait("Tier", "cluster")]
public sealed class ApplicationTests
{
    [Fact]
    public async Task A_silo_in_an_application_serves_all_of_it()
    {
        var folder = new TemporaryFolder();
        var builder = NewBuilder();
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(FindFreePort(), FindFreePort())
            .UseMultiDc(options =>
            {
                options.Datacenter = "dc1";
                options.Datacenters.Add(new() { Name = "dc1" });
                options.DataFolder = folder.File("data");
            }));
        await using (var app = builder.Build())
        {
            #region The page on monitoring
            app.MapMultiDcHealth();     // /health/live and /health/ready
            app.MapMultiDcMetrics();    // /metrics
            app.MapMultiDcConsole();    // /multidc
            #endregion
            app.MapGroup("/open").MapMultiDcConsole().AllowAnonymous();
            app.MapGroup("/shown").MapMultiDcConsole().AllowAnonymous().ShowMultiDcData();
            await app.StartAsync();
            using var http = NewClient(app);
            Assert.Equal("live\n", await http.GetStringAsync("health/live"));
            foreach (var route in new[] { "health/live", "health/ready", "health/safe" })
            {
                using var head = await http.SendAsync(new(HttpMethod.Head, route));
                Assert.Contains(head.StatusCode, new[] { HttpStatusCode.OK, HttpStatusCode.ServiceUnavailable });
            }

            Assert.Contains("multidc_replica_running", await http.GetStringAsync("metrics"), StringComparison.Ordinal);

            // The page names its files relative to itself.
            var page = await http.GetAsync("multidc");
            Assert.Equal("/multidc/", page.RequestMessage!.RequestUri!.AbsolutePath);
            Assert.Contains("console.js", await page.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("multidc/console.js")).StatusCode);

            // The routes of the screens. The silo knows its own console, and its disk.
            using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
            await UntilAsync("silos", $"\"console\":\"{http.BaseAddress}multidc/\".*\"diskTotalBytes\":[1-9]");
            await UntilAsync("keyspaces", "\"name\":\"default\".*\"bytes\":0");
            await UntilAsync("ring?keyspace=default", "\"leader\":\"dc1\"");
            await UntilAsync("ring?keyspace=none", "^404 ");
            await UntilAsync("history", "of dc1 has started");
            await UntilAsync("incidents", "^200 {\"incidents\":");

            async Task UntilAsync(string route, string pattern)
            {
                while (!Regex.IsMatch(await ReadAsync(http, $"multidc/api/{route}"), pattern))
                {
                    await Task.Delay(100, patience.Token);
                }
            }

            Assert.StartsWith("403 ", await ReadAsync(http, "multidc/api/data/keyspaces"), StringComparison.Ordinal);
            Assert.StartsWith("403 ", await ReadAsync(http, "open/multidc/api/data/keyspaces"), StringComparison.Ordinal);
            Assert.Contains("""screens":["system"],""", await ReadAsync(http, "open/multidc/api/me"), StringComparison.Ordinal);
            Assert.StartsWith("200 ", await ReadAsync(http, "shown/multidc/api/data/keyspaces"), StringComparison.Ordinal);

            // Only multidc run has the doctor and knows the records of services.
            Assert.Equal(
                """200 {"at":null,"findings":[],"unchecked":[],"command":"multidc doctor","omitted":0}""",
                await ReadAsync(http, "multidc/api/doctor"));
            using var services = await http.PostAsync("shown/multidc/api/services", new StringContent("{}", null, "application/json"));
            Assert.Contains("multidc services", await services.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            using var found = await http.PostAsync("shown/multidc/api/applications", new StringContent("{}", null, "application/json"));
            Assert.Equal("""{"applications":[],"unsearched":[],"canShow":false}""", await found.Content.ReadAsStringAsync());

            // It says so before it refuses anything.
            var whileStopping = "";
            app.Lifetime.ApplicationStopping.Register(
                () => whileStopping = ReadAsync(http, "health/ready").GetAwaiter().GetResult());
            await app.StopAsync();
            Assert.Equal("503 not ready: the silo stops\n", whileStopping);
        }

        folder.Dispose();
    }

    /// <summary>The first process of a container may survive Orleans' attempt to end it. Then only a supervisor can.</summary>
    [Fact]
    public async Task A_drained_silo_is_safe_and_one_that_is_declared_dead_is_not_live()
    {
        var folder = new TemporaryFolder();
        var builder = NewBuilder();
        var survivor = new Survivor();
        builder.Services.AddSingleton<IFatalErrorHandler>(survivor);
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(FindFreePort(), FindFreePort())
            .Configure<Orleans.Configuration.ClusterMembershipOptions>(static own => own.TableRefreshTimeout = TimeSpan.FromSeconds(0.2))
            .UseMultiDc(options =>
            {
                options.Datacenter = "dc1";
                options.Datacenters.Add(new() { Name = "dc1" });
                options.DataFolder = folder.File("data");
            }));
        await using (var app = builder.Build())
        {
            app.MapMultiDcHealth();
            await app.StartAsync();
            using var http = NewClient(app);
            using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
            await UntilAsync("health/safe", "200 safe\n");

            // A drained silo takes no requests, but must not hold up the maintenance of the others.
            var drain = BalanceSettings.Default with { Leaving = [app.Services.GetRequiredService<ILocalSiloDetails>().Name] };
            var records = app.Services.GetRequiredService<SystemShards>().GetRecords(TimeSpan.FromMinutes(1));
            await records.TryReplaceAsync(BalanceSettings.KeyOf(new("dc1")), null, drain.Serialize(), unchanged: null);
            await UntilAsync("health/ready", "503 not ready: operators drain the silo\n");
            await UntilAsync("health/safe", "200 safe\n");

            var table = app.Services.GetRequiredService<IMembershipTable>();
            for (var isWritten = false; !isWritten;)
            {
                var read = await table.ReadAllAsync(patience.Token);
                var (entry, etag) = read.Members.Single();
                entry.Status = SiloStatus.Dead;
                isWritten = await table.UpdateRowAsync(entry, etag, read.Version.Next(), patience.Token);
            }

            await survivor.Told.Task.WaitAsync(patience.Token);
            foreach (var state in new[] { "live", "ready", "safe" })
            {
                Assert.Equal(
                    $"503 not {state}: the silo's cluster has declared it dead: the process must be restarted\n",
                    await ReadAsync(http, $"health/{state}"));
            }

            await app.StopAsync();

            async Task UntilAsync(string path, string answer)
            {
                while (await ReadAsync(http, path) != answer)
                {
                    await Task.Delay(100, patience.Token);
                }
            }
        }

        folder.Dispose();
    }

    [Fact]
    public async Task A_client_is_ready_when_it_reaches_the_system()
    {
        var builder = NewBuilder();
        builder.Services.AddMultiDcClient(builder.Configuration, options =>
        {
            options.Datacenter = "dc1";
            options.Datacenters.Add(new() { Name = "dc1", Gateways = { $"127.0.0.1:{FindFreePort()}" } });
        });
        await using var application = builder.Build();
        application.MapMultiDcHealth();
        await application.StartAsync();
        using var http = NewClient(application);
        Assert.Equal("live\n", await http.GetStringAsync("health/live"));
        var answer = await http.GetAsync("health/ready");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, answer.StatusCode);
        Assert.StartsWith("not ready: ", await answer.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Throws<InvalidOperationException>(() => application.MapMultiDcConsole());
    }

    private static async Task<string> ReadAsync(HttpClient http, string path)
    {
        var answer = await http.GetAsync(path);
        return $"{(int)answer.StatusCode} {await answer.Content.ReadAsStringAsync()}";
    }

    private static WebApplicationBuilder NewBuilder()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        return builder;
    }

    private static HttpClient NewClient(WebApplication application) => new() { BaseAddress = new(application.Urls.First()) };

    private static int FindFreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    private sealed class Survivor : IFatalErrorHandler
    {
        public TaskCompletionSource Told { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool IsUnexpected(Exception exception) => true;

        public void OnFatalException(object? sender, string? context, Exception? exception) => Told.TrySetResult();
    }
}
