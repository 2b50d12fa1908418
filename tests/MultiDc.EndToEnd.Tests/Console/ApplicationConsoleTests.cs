using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Host.Playground;
using MultiDc.Host.Web;
using MultiDc.OrleansProviders;
using MultiDc.Server.Hosting;
using MultiDc.TestingHost;
using MultiDc.Trials.Launching;
using MultiDc.Web;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Console;

/// <summary>Chromium looks at consoles that the playground lacks: one that enforces permissions, and one in an application.</summary>
[Trait("Group", "integrations")]
public sealed class ApplicationConsoleTests(ITestOutputHelper output)
{
    private const string Slow = "slow";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [BrowserFact]
    public async Task Users_see_the_states_of_a_running_index_and_of_grains_within_their_permissions()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            Datacenters = ["dc1"],
            UseTls = true,
            ShardCount = 2,
            ConfigureClient = static options => options.DefaultTimeout = Patience,
        });
        var silo = cluster.Silos[0].Services;
        await using var face = await WebFace.StartAsync(
            new() { Address = "127.0.0.1:0" }, silo.GetRequiredService<IOptions<MultiDcOptions>>().Value, silo, default);
        var reader = await cluster.AddUserAsync("clerk", "default", "shop/", AccessRight.Read);
        var outsider = await cluster.AddUserAsync("florist", "default", "flowers/", AccessRight.Read);
        var keyspace = cluster.Client.Keyspace("default");

        // The test holds up the index's worker, at the state of one customer.
        using var mayIndex = new ManualResetEventSlim();
        using var held = new SemaphoreSlim(0);
        await PutAsync(100, Slow);
        var index = new GrainIndex<SampleOrderGrain, SampleOrder, string>("by-customer", Select);
        var shop = await cluster.StartApplicationAsync("shop", application => application.AddMultiDcGrainIndex(index));
        await LookAsync("index", reader, "Building");

        mayIndex.Set();
        await shop.GrainsIn("dc1").GetGrain<ISampleOrderGrain>(42).PlaceAsync("Grace", 46.50m);
        await LookAsync("index", reader, "Ready");
        await LookAsync("reader", reader);
        await LookAsync("outsider", outsider);

        mayIndex.Reset();
        while (held.Wait(0))
        {
            // The build has passed here too.
        }

        await PutAsync(101, Slow);
        Assert.True(await held.WaitAsync(Patience), "the worker does not repair the mark");
        foreach (var some in Enumerable.Range(1000, 5100).Chunk(300))
        {
            await Task.WhenAll(some.Select(number => PutAsync(number, "Ada")));
        }

        await LookAsync("index", reader, "Too many marks");

        await keyspace.PutAsync("shop/state/{order/7}/order", "1:not an order");
        mayIndex.Set();
        await LookAsync("doctor", await cluster.AddUserAsync("operator", "*", "", AccessRight.Admin));

        string? Select(SampleOrder order)
        {
            if (order.Customer == Slow && !mayIndex.IsSet)
            {
                held.Release();
                mayIndex.Wait(Patience);
            }

            return order.Customer;
        }

        // As a version of the application that has no index writes it.
        Task PutAsync(int number, string customer) =>
            keyspace.PutAsync($"shop/state/{{order/{number:X}}}/order", $$"""1: {"Customer":"{{customer}}","Total":1.0}""");

        Task LookAsync(string step, TestUser user, string state = "") =>
            Browser.LookAsync("application.mjs", face.Address!, output, step, user.CertificateFile, state);
    }

    [BrowserFact]
    public async Task A_console_in_an_application_shows_its_data_and_names_the_commands_for_the_rest()
    {
        using var folder = new TemporaryFolder();
        var ports = LoopbackPorts.Find(2);
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.UseOrleans(silo => silo.UseLocalhostClustering(ports[0], ports[1]).UseMultiDc(options =>
        {
            options.Datacenter = "dc1";
            options.Datacenters.Add(new() { Name = "dc1" });
            options.DataFolder = folder.File("data");
        }));
        await using var application = builder.Build();
        application.MapMultiDcConsole().ShowMultiDcData();
        await application.StartAsync();
        var client = application.Services.GetRequiredService<IMultiDcClient>();
        Assert.IsType<Applied>(await client.PutAsync("default", "shop/state/{cart/ann}/items", """1: {"tea":2}""", timeout: Patience));

        await Browser.LookAsync("hosted.mjs", $"{application.Urls.First()}/multidc", output);

        await application.StopAsync();
    }
}
