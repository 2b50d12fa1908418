using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using MultiDc.OrleansProviders;

namespace MultiDc.SignalR.Tests.Browser;

/// <summary>Runs the page of docs/develop/signalr.md in Chromium, with Microsoft's JavaScript client.</summary>
[Trait("Tier", "system")]
[Trait("Group", "integrations")]
public sealed partial class BrowserTests
{
    private static readonly string Chromium =
        Environment.GetEnvironmentVariable("MULTIDC_BROWSER") is { Length: > 0 } named ? named : "chromium";

    [Fact]
    public async Task The_page_reloads_its_state_after_a_partition_and_keeps_updating_when_another_datacenter_is_lost()
    {
        using var folder = new TemporaryFolder();
        var client = await InstallClientAsync(folder);
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 1 });
        var application = await cluster.StartApplicationAsync("auctions", static silo => silo
            .Configure<MultiDcGlobalGrainOptions>(static options => options.LeaseTime = TimeSpan.FromSeconds(12))
            .Services.AddSignalR().AddMultiDc());
        var auction = application.GrainsIn("dc1").GetGrain<IAuctionGrain>("auction-7");
        await auction.BidAsync(1);
        await using var server = await ServeAsync(application.ServicesIn("dc3"), client);
        await using var browser = new TestProcess(
            Chromium, "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-background-networking",
            "--disable-component-update", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--enable-logging=stderr",
            $"--user-data-dir={Path.Combine(folder.Path, "profile")}", server.Url)
        {
            Limit = Listener.Patience,
        }.Start();
        await browser.WaitForLineAsync("shows 1");
        await auction.BidAsync(2);
        await browser.WaitForLineAsync("shows 2");

        cluster.Isolate("dc3");
        await auction.BidAsync(3);
        await auction.BidAsync(4);
        await Task.Delay(Limits.Patience + Limits.SendTimeout);
        cluster.Heal();
        await browser.WaitForLineAsync("shows 4");

        await cluster.WaitUntilAllRunAsync();
        await cluster.KillAsync("dc2");
        await auction.BidAsync(5);
        await browser.WaitForLineAsync("shows 5");

        var said = Said().Matches(browser.All).Select(static one => one.Value).Distinct();
        Assert.Equal(["shows 1", "shows 2", "reconnects", "shows 4", "shows 5"], said);
        Assert.Single(browser.Lines, static line => line.Contains("page reconnects"));
    }

    private static async Task<string> InstallClientAsync(TemporaryFolder folder)
    {
        foreach (var name in new[] { "package.json", "package-lock.json", ".npmrc" })
        {
            folder.File(name, Repository.Read($"tests/MultiDc.SignalR.Tests/Browser/{name}"));
        }

        var install = new TestProcess("npm", "ci", "--no-audit", "--no-fund", "--prefer-offline") { Folder = folder.Path };
        (await install.RunAsync()).EnsureSuccess();
        return await File.ReadAllTextAsync(Path.Combine(folder.Path, "node_modules/@microsoft/signalr/dist/browser/signalr.min.js"));
    }

    private static Task<WebServer> ServeAsync(IServiceProvider silo, string client)
    {
        var page = $"""
            <!doctype html>
            <script src="/signalr.js"></script>
            <script type="module">
            const show = bid => console.log('page shows ' + bid);
            {Markdown.Blocks(Repository.Read("docs/develop/signalr.md"), "js").Single()}
            connection.onreconnecting(() => console.log('page reconnects'));
            </script>
            """;
        return WebServer.StartAsync(
            (builder, _) => builder.Services.AddSingleton(silo.GetRequiredService<HubLifetimeManager<AuctionHub>>())
                .AddSingleton(silo.GetRequiredService<IGrainFactory>()),
            app =>
            {
                app.MapHub<AuctionHub>("/auctions");
                app.MapGet("/", () => Results.Content(page, "text/html"));
                app.MapGet("/signalr.js", () => Results.Content(client, "text/javascript"));
            });
    }

    [GeneratedRegex(@"(?<=page )(shows \d+|reconnects)")]
    private static partial Regex Said();
}
