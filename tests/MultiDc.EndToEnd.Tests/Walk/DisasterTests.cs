using System.Security.Cryptography;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Locks;
using MultiDc.Testing.Postgres;
using MultiDc.Trials.Launching;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>
/// The page about disasters, walked with real silos: two of three datacenters are destroyed under load, and the third is killed. Only the
/// page's examples of a folder, a database and ports are replaced.
/// </summary>
[Trait("Group", "recovery")]
public sealed partial class DisasterTests(ITestOutputHelper output)
{
    private const int NewPort = 21104;
    private const int ToSiloPort = 10;

    private static readonly string[] Datacenters = ["east", "west", "north"];
    private static readonly string Page = Repository.PathOf("docs", "operate", "disaster.md");

    [Theory]
    [InlineData("A data folder")]
    [InlineData("A PostgreSQL database")]
    public async Task Each_shard_comes_back_as_a_prefix_of_its_log_and_tokens_go_on(string store)
    {
        await using var postgres = store.Contains("PostgreSQL", StringComparison.Ordinal) ? await PostgresServer.StartAsync() : null;
        await using var newcomer = new Newcomer(output);
        newcomer.LinkTool();
        var databases = new Dictionary<string, string>();
        foreach (var name in postgres is null ? [] : Datacenters.Append("new"))
        {
            databases[name] = await postgres!.CreateDatabaseAsync();
        }

        await DoAsync("cd");
        using var silos = new SiloLauncher(newcomer.PathOf(""), "shop", Datacenters);
        silos.Configure(["default"], DisasterLoad.Shards, (silo, settings) =>
        {
            // The survivor does not lead, so it is behind.
            settings["MultiDc"]!["PreferredLeaderDatacenters"] = new JsonArray(JsonValue.Create("east"));
            ChooseStore(silo.Datacenter, settings);
        });
        foreach (var silo in silos.Silos)
        {
            silo.Start(["dotnet", HostProcess.HostAssembly, "run", "--config"]);
        }

        var load = new DisasterLoad();
        using (var old = await ConnectAsync(silos.ClientConfigurationOf("north")))
        {
            await load.RunAsync(old.Services, () => Task.WhenAll(silos.Silos.Select(static silo => silo.KillAsync())));
        }

        foreach (var name in Datacenters[..2])
        {
            await (postgres?.PsqlAsync("postgres", $"DROP DATABASE {databases[name]} (FORCE)")
                ?? DoAsync($"rm -r '{silos[name].DataFolder}'"));
        }

        var survivor = await DescribeSurvivorAsync();
        var configuration = Markdown.Blocks(await File.ReadAllTextAsync(Page), "json")[0]
            .Replace("30000", $"{NewPort}", StringComparison.Ordinal).Replace("11111", $"{NewPort + ToSiloPort}", StringComparison.Ordinal);
        var ofNew = JsonNode.Parse(configuration)!;
        ChooseStore("new", ofNew);
        await File.WriteAllTextAsync(newcomer.PathOf("new.json"), ofNew.ToJsonString());
        foreach (var heading in new[] { $"### {store}", "## 3. Assemble a backup", "## 4. Start a new system", "## 5. Restore" })
        {
            await newcomer.FollowAsync([.. PageWalk.StepsOf(Page, heading).Select(Here)]);
        }

        var report = await File.ReadAllTextAsync(Directory.GetFiles(newcomer.PathOf("salvaged/backups"), "*.txt").Single());
        var lastEntries = ReportLine().Matches(report).ToDictionary(
            static line => int.Parse(line.Groups["shard"].Value), static line => ulong.Parse(line.Groups["last"].Value));
        using var restored = await ConnectAsync(newcomer.PathOf("new.json"));
        var client = restored.Services.GetRequiredService<IMultiDcClient>();
        var keys = await client.ScanAsync("default", DisasterLoad.Prefix)
            .ToDictionaryAsync(static entry => entry.KeyText(), static entry => entry.ValueText());
        output.WriteLine(load.AssertPrefixes(keys, lastEntries));
        await using var next = await restored.Services.GetRequiredService<MultiDcLocks>()
            .AcquireAsync("default", DisasterLoad.Lock, DisasterLoad.LockTtl);
        Assert.True(next.Token.Value > load.GreatestToken, $"token {next.Token} follows {load.GreatestToken}");
        Assert.Equal(survivor, await DescribeSurvivorAsync());

        Task DoAsync(string command) => newcomer.FollowAsync([new(command, IsProgram: false)]);

        Step Here(Step step) => new(
            postgres is null ? step.Text.Replace("/var/lib/multidc", silos["north"].DataFolder, StringComparison.Ordinal)
                : Connection().Replace(step.Text, postgres.ConnectionString(databases["north"])),
            IsProgram: false);

        void ChooseStore(string name, JsonNode settings)
        {
            if (postgres is not null)
            {
                settings["Silo"]!["Store"] = "Postgres";
                settings["Silo"]!["Postgres"] = postgres.ConnectionString(databases[name]);
            }
        }

        async Task<string> DescribeSurvivorAsync() => postgres is null
            ? string.Join('\n', Directory.GetFiles(silos["north"].DataFolder).Order()
                .Select(static file => $"{file} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"))
            : await postgres.PsqlAsync(databases["north"], "SELECT name, epoch FROM multidc.replica ORDER BY slot");
    }

    private static async Task<IHost> ConnectAsync(string file)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddJsonFile(file).AddInMemoryCollection([new("MultiDc:DefaultTimeout", "00:02:00")]);
        builder.Services.AddMultiDcClient(builder.Configuration);
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    [GeneratedRegex("Host=[^\"]*")]
    private static partial Regex Connection();

    [GeneratedRegex(@"^default/(?<shard>\d+) +\d+ +(?<last>\d+) ", RegexOptions.Multiline)]
    private static partial Regex ReportLine();
}
