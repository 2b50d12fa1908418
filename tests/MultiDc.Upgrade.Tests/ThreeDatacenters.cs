using System.Net;
using System.Text.Json;
using MultiDc.Testing.Postgres;

namespace MultiDc.Upgrade.Tests;

/// <summary>Three datacenters on this machine, each one silo of whatever release: two with embedded stores, one with its own in PostgreSQL.</summary>
internal sealed class ThreeDatacenters : IDisposable
{
    private static readonly string[] Names = ["dc1", "dc2", "dc3"];

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("multidc-upgrade-");
    private readonly Dictionary<string, TalkingProcess> silos = [];
    private readonly int[] ports = FreePorts(2 * Names.Length);

    private async Task ConfigureAsync()
    {
        var server = await PostgresServer.SharedAsync();
        var postgres = server.ConnectionString(await server.CreateDatabaseAsync());
        var disks = Guid.NewGuid().ToString("n");
        var datacenters = Names.Select((name, i) => new { Name = name, Gateways = new[] { $"127.0.0.1:{ports[i]}" } }).ToArray();
        for (var i = 0; i < Names.Length; i++)
        {
            var isLast = i == Names.Length - 1;
            Write(ConfigurationOf(Names[i]), new
            {
                MultiDc = new
                {
                    ClusterId = "upgrade",
                    SiloKey = new string('7', 64),
                    Datacenter = Names[i],
                    Datacenters = datacenters,
                    DataFolder = Path.Combine(folder.FullName, disks, Names[i]),
                    Keyspaces = new[] { new { Name = "default", ShardCount = 4 } },
                },
                Silo = new
                {
                    Name = $"{Names[i]}/silo-1",
                    SiloPort = ports[Names.Length + i],
                    GatewayPort = ports[i],
                    Store = isLast ? "Postgres" : "Embedded",
                    Postgres = isLast ? postgres : "",
                },
                Logging = new { LogLevel = new { Default = "Error", MultiDc = "Information" } },
            });
            Write(ClientConfigurationOf(Names[i]), new { MultiDc = new { ClusterId = "upgrade", Datacenter = Names[i], Datacenters = datacenters, DefaultTimeout = "00:01:00" } });
        }
    }

    /// <summary>Starts all three.</summary>
    public static async Task<ThreeDatacenters> StartAsync(Release release)
    {
        var system = new ThreeDatacenters();
        await system.FoundAnewAsync(release);
        return system;
    }

    /// <summary>Kills all silos, and starts others with empty stores at the same addresses.</summary>
    public async Task FoundAnewAsync(Release release)
    {
        Dispose();
        await ConfigureAsync();
        await StartAllAsync(release);
    }

    /// <summary>Starts all three on their stores.</summary>
    public Task StartAllAsync(Release release) => Task.WhenAll(Names.Select(name => StartAsync(name, release)));

    public string File(string name) => Path.Combine(folder.FullName, name);

    /// <summary>Where a client in that datacenter reads how to reach the system.</summary>
    public string ClientConfigurationOf(string datacenter) => File($"client-{datacenter}.json");

    /// <summary>Stops a datacenter's silo as an operator does and starts one of another release on its store.</summary>
    public async Task ReplaceAsync(string datacenter, Release release)
    {
        using (var silo = silos[datacenter])
        {
            await silo.TerminateAsync();
        }

        await StartAsync(datacenter, release);
    }

    /// <summary>Runs the command line of a release, as a client in that datacenter.</summary>
    public async Task<(int ExitCode, string Said)> RunAsync(Release release, string datacenter, params string[] command)
    {
        using var process =
            new TalkingProcess(release.Silo, [.. command, "--config", ClientConfigurationOf(datacenter), "--timeout", "60"]);
        return await process.EndAsync();
    }

    /// <summary>Waits until the datacenter's present silo has said this.</summary>
    public Task HearAsync(string datacenter, string text) => silos[datacenter].HearAsync(text).WaitAsync(TimeSpan.FromMinutes(3));

    public void Dispose()
    {
        foreach (var silo in silos.Values)
        {
            silo.Dispose();
        }

        silos.Clear();
    }

    /// <summary>Deletes what they stored; a failed test leaves it for examination.</summary>
    public void Delete() => folder.Delete(recursive: true);

    private async Task StartAsync(string datacenter, Release release)
    {
        var silo = new TalkingProcess(release.Silo, "run", "--config", ConfigurationOf(datacenter));
        lock (silos)
        {
            silos[datacenter] = silo;
        }

        await silo.HearAsync("serves on gateway");
    }

    private string ConfigurationOf(string datacenter) => File($"{datacenter}.json");

    private static void Write(string file, object configuration) => System.IO.File.WriteAllText(file, JsonSerializer.Serialize(configuration));

    private static int[] FreePorts(int count) => [.. Enumerable.Range(0, count).Select(static _ => Testing.TestPorts.Next())];
}
