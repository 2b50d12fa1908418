using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using MultiDc.Client;
using MultiDc.Testing.Postgres;
using MultiDc.Trials.Launching;

namespace MultiDc.Upgrade.Tests;

/// <summary>Three datacenters on this machine, each one silo of whatever release. The store of dc3 is in PostgreSQL.</summary>
internal sealed class ThreeDatacenters : IAsyncDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("multidc-upgrade-");
    private readonly Dictionary<string, IMultiDcConnection> clients = [];
    private readonly SiloLauncher silos;
    private readonly bool hasWitness;

    /// <param name="hasWitness">True makes dc3 a witness, with a second silo that <see cref="StartSpareWitnessAsync"/> starts.</param>
    public ThreeDatacenters(bool hasWitness = false)
    {
        this.hasWitness = hasWitness;
        silos = new(folder.FullName, "upgrade", hasWitness ? ["dc1", "dc2", "dc3", "dc3"] : ["dc1", "dc2", "dc3"]);
    }

    /// <summary>Whether dc3 serves Consul's API.</summary>
    public bool ServesConsul { get; init; }

    /// <summary>Whether the silos back up continuously to <see cref="BackupFolder"/>.</summary>
    public bool WritesBackups { get; init; }

    /// <summary>False gives dc3 the same store as the others.</summary>
    public bool UsesPostgres { get; init; } = true;

    public string BackupFolder => File("continuous");

    public string BackupKeyFile => File("backup.key");

    /// <summary>Starts all silos with empty stores.</summary>
    public async Task FoundAsync(Release release)
    {
        if (WritesBackups)
        {
            (await release.Command("backup", "key", BackupKeyFile).RunAsync()).EnsureSuccess();
        }

        var postgres = UsesPostgres ? await CreateDatabaseAsync() : null;
        silos.Configure(
            ["default"],
            4,
            (silo, json) =>
            {
                if (silo.Datacenter == "dc3" && postgres is not null)
                {
                    json["Silo"]!["Store"] = "Postgres";
                    json["Silo"]!["Postgres"] = postgres;
                }

                if (hasWitness)
                {
                    json["MultiDc"]!["Datacenters"]![2]!["Witness"] = true;
                }

                if (WritesBackups)
                {
                    json["MultiDc"]!["Backup"] = new JsonObject
                    {
                        ["To"] = BackupFolder,
                        ["KeyFiles"] = new JsonArray(JsonValue.Create(BackupKeyFile)),
                        ["PointEvery"] = "2s",
                    };
                }
            },
            static client => client["MultiDc"]!["DefaultTimeout"] = "00:01:00");
        await Task.WhenAll(silos.Silos.Where(static silo => silo.Number == 1).Select(silo => StartAsync(silo, release)));
    }

    public Task StartSpareWitnessAsync(Release release) => StartAsync(silos["dc3", 2], release);

    /// <summary>Stops a datacenter's silo as an operator does and starts one of another release on its store.</summary>
    public async Task ReplaceAsync(string datacenter, Release release)
    {
        await StopAsync(datacenter);
        await StartAsync(datacenter, release);
    }

    public async Task StopAsync(string datacenter)
    {
        var silo = silos[datacenter];
        await TestProcess.SignalAsync(silo.Id!.Value, "TERM");
        Assert.True(await silo.WaitForExitAsync() == 0, $"{silo.DescribeExit()}:\n{silo.ReadLog()}");
    }

    public Task KillAsync(string datacenter) => silos[datacenter].KillAsync();

    public Task StartAsync(string datacenter, Release release) => StartAsync(silos[datacenter], release);

    public string File(string name) => Path.Combine(folder.FullName, name);

    /// <summary>Where a client in that datacenter reads how to reach the system.</summary>
    public string ClientConfigurationOf(string datacenter) => silos.ClientConfigurationOf(datacenter);

    /// <summary>Today's client in that datacenter. It stays open, because a command costs seconds of processor time.</summary>
    public async Task<IMultiDcClient> ClientAsync(string datacenter) => clients[datacenter] = clients.GetValueOrDefault(datacenter)
        ?? await MultiDcConnection.ConnectAsync(new ConfigurationBuilder().AddJsonFile(ClientConfigurationOf(datacenter)).Build());

    /// <summary>Runs the command line of a release, as a client in that datacenter.</summary>
    public Task<ProcessResult> RunAsync(Release release, string datacenter, params string[] command) =>
        release.Command([.. command, "--config", ClientConfigurationOf(datacenter), "--timeout", "60"]).RunAsync();

    /// <summary>Waits until the datacenter's present silo has said this, and returns the rest of that line.</summary>
    public Task<string> HearAsync(string datacenter, string text) => HearAsync(silos[datacenter], text);

    /// <summary>Kills the silos and deletes what they stored. A failed test leaves that for examination.</summary>
    public async Task DeleteAsync()
    {
        await DisposeAsync();
        folder.Delete(recursive: true);
    }

    public async ValueTask DisposeAsync()
    {
        using (silos)
        {
            await Task.WhenAll(clients.Values.Select(static client => client.DisposeAsync().AsTask()));
            clients.Clear();
        }
    }

    private static async Task<string> CreateDatabaseAsync()
    {
        var server = await PostgresServer.SharedAsync();
        return server.ConnectionString(await server.CreateDatabaseAsync());
    }

    private static async Task<string> HearAsync(SiloProcess silo, string text)
    {
        using var limit = new CancellationTokenSource(Until.Limit);
        try
        {
            await silo.HearAsync(text, limit.Token);
        }
        catch (OperationCanceledException)
        {
            Assert.Fail($"{silo.Name} never said '{text}':\n{silo.ReadLog()}");
        }

        return silo.ReadLog().Split(text)[1].Split('\n')[0];
    }

    private Task<string> StartAsync(SiloProcess silo, Release release)
    {
        string[] consul = ServesConsul && silo.Datacenter == "dc3" ? ["--consul", "127.0.0.1:0"] : [];
        silo.Start(["dotnet", release.Silo, "run", .. consul, "--config"]);
        return HearAsync(silo, "serves on gateway");
    }
}
