using System.Collections.Concurrent;
using System.Net;
using MultiDc.Testing.Certificates;
using Xunit.Abstractions;

namespace MultiDc.Upgrade.Tests.Manual;

/// <summary>
/// The previous release sets up its production tutorial, with TLS, permissions and backups. The system and the tutorial's application are
/// then upgraded as docs/operate/upgrading.md describes.
/// </summary>
[Trait("Group", "compatibility")]
public sealed class ProductionUpgradeTests(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly string[] Datacenters = ["east", "west", "north"];
    private static readonly Dictionary<string, string> ApplicationAddresses = new() { ["east"] = "127.1.0.6", ["west"] = "127.2.0.6" };

    private readonly ConcurrentDictionary<string, RunningProcess> silos = [];
    private readonly ConcurrentDictionary<string, WebProgram> applications = [];
    private readonly ConcurrentBag<IAsyncDisposable> started = [];
    private readonly string home = Directory.CreateTempSubdirectory("multidc-upgrade-").FullName;

    private string Prod => Path.Combine(home, "prod");

    [EarlierReleaseFact]
    public async Task The_system_and_its_application_are_upgraded_one_silo_at_a_time_under_load_without_a_lost_write()
    {
        var previous = await Release.PreviousAsync();
        using var sources = new ReleasedSources();
        var program = sources.ReadPage("docs/tutorials/production.md").Programs.Single();
        var previousShop = await sources.BuildAsReleasedAsync(program, "shop", previous);
        var upgradedShop = await sources.BuildAsync(program, "shop");

        await SetUpAsync(previous, previousShop);
        await using var load = new CartLoad(applications);
        await WorkAsync(load, "before the upgrade");

        foreach (var datacenter in Datacenters)
        {
            await UpgradeSiloAsync(datacenter);
            await WorkAsync(load, $"after the silo in {datacenter}");
        }

        (await AdministerAsync(Release.Today, "app", "create", "shop")).EnsureSuccess();
        Assert.True(File.Exists(Path.Combine(Prod, "apps", "web@shop", "east", "multidc.json")));
        foreach (var datacenter in ApplicationAddresses.Keys)
        {
            await UpgradeClusterAsync(datacenter, upgradedShop);
            await WorkAsync(load, $"after the application in {datacenter}");
        }

        await load.StopAsync();
        await RequireStoredAsync(load);
        await Until.SeenAsync(() => AdministerAsync(Release.Today, "doctor", "--production"), static doctor => doctor.ExitCode == 0);

        // A failed test leaves the folder for examination.
        await DisposeAsync();
        Directory.Delete(home, recursive: true);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        while (started.TryTake(out var process))
        {
            await process.DisposeAsync();
        }
    }

    private async Task SetUpAsync(Release release, string shop)
    {
        var init = release.Command(
            "init", Prod, "east=127.1.0.5", "west=127.2.0.5", "north=127.3.0.5", "--backup-to", Path.Combine(home, "prod-backups"));
        (await init.RunAsync()).EnsureSuccess();
        await Task.WhenAll(Datacenters.Select(datacenter => StartSiloAsync(datacenter, release)));
        (await AdministerAsync(release, "app", "create", "shop")).EnsureSuccess();
        await Task.WhenAll(ApplicationAddresses.Keys.Select(datacenter => StartApplicationAsync(datacenter, shop)));
        (await AdministerAsync(release, "status", "--wait", "safe")).EnsureSuccess();
    }

    private async Task UpgradeSiloAsync(string datacenter)
    {
        await silos[datacenter].SignalAsync("TERM");
        (await silos[datacenter].WaitForExitAsync()).EnsureSuccess();
        await StartSiloAsync(datacenter, Release.Today);
        (await AdministerAsync(Release.Today, "status", "--wait", "safe")).EnsureSuccess();
    }

    // The cluster has one silo and no clients, so this replaces all its processes together.
    private async Task UpgradeClusterAsync(string datacenter, string shop)
    {
        (await AdministerAsync(Release.Today, "grains", "drain", "shop", $"shop-{datacenter}")).EnsureSuccess();
        await applications[datacenter].StopAsync();
        await StartApplicationAsync(datacenter, shop);
        (await AdministerAsync(Release.Today, "grains", "open", "shop", $"shop-{datacenter}")).EnsureSuccess();

        var gateway = new IPEndPoint(IPAddress.Parse(ApplicationAddresses[datacenter]), 30000);
        Assert.StartsWith(PortProbe.Refusal, await PortProbe.GreetWithoutTlsAsync(gateway));
    }

    private async Task WorkAsync(CartLoad load, string stage)
    {
        await load.WaitForMoreAsync();
        var failures = load.Failures.CountBy(static failure => failure).Select(static kind => $"\n  {kind.Value} x {kind.Key}");
        output.WriteLine($"{stage}: {load.Acknowledged.Count} writes acknowledged, {load.Failures.Count} failed{string.Concat(failures)}");
    }

    // This reads the store itself, because a grain would answer from its memory.
    private async Task RequireStoredAsync(CartLoad load)
    {
        var scan = (await AdministerAsync(Release.Today, "scan", "shop/state/", "--keyspace", "shop")).EnsureSuccess();
        var states = scan.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => line.Split('\t')).ToDictionary(static columns => columns[0], static columns => columns[1]);
        var lost = load.Acknowledged.Where(write => !IsStored(write.Cart, write.Item)).ToList();
        Assert.True(lost.Count == 0, $"violation: {lost.Count} acknowledged writes are lost, such as {string.Join(", ", lost.Take(10))}");

        bool IsStored(string cart, string item) =>
            states.GetValueOrDefault($"shop/state/{{cart/{cart}}}/cart", "").Contains($"\"{item}\"", StringComparison.Ordinal);
    }

    private Task<string> StartSiloAsync(string datacenter, Release release)
    {
        silos[datacenter] = release.Command("run", "--config", Path.Combine(Prod, datacenter, "appsettings.json")).Start();
        started.Add(silos[datacenter]);
        return silos[datacenter].WaitForLineAsync("serves on gateway");
    }

    private async Task StartApplicationAsync(string datacenter, string shop)
    {
        applications[datacenter] = await WebProgram.StartAsync(
            shop, "--MultiDc:Orleans:SettingsFile", Path.Combine(Prod, "apps", "shop", datacenter, "multidc.json"),
            "--Orleans:Endpoints:AdvertisedIPAddress", ApplicationAddresses[datacenter]);
        started.Add(applications[datacenter]);
    }

    private Task<ProcessResult> AdministerAsync(Release release, params string[] command) =>
        release.Command([.. command, "--config", Path.Combine(Prod, "admin.json"), "--timeout", "2m"]).RunAsync();
}
