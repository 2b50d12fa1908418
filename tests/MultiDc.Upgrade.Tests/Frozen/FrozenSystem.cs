using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json.Nodes;
using MultiDc.Testing.Postgres;
using MultiDc.Trials.Launching;

namespace MultiDc.Upgrade.Tests.Frozen;

/// <summary>Today's silos on a copy of frozen stores, with new ports and certificates. The store of north is in PostgreSQL.</summary>
internal sealed class FrozenSystem : IDisposable
{
    private static readonly string SiloProgram = Repository.PathOf("src", "MultiDc.Host", "bin", "Release", "net11.0", "multidc.dll");
    private static readonly string DataProgram =
        Repository.PathOf("tests", "MultiDc.Upgrade.Frozen", "bin", "Release", "net11.0", "MultiDc.Upgrade.Frozen.dll");

    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(3);

    private readonly string folder;
    private readonly SiloLauncher silos;
    private string? consulAddress;

    private FrozenSystem(string folder, string[] datacenters)
    {
        this.folder = folder;
        silos = new(folder, "shop", datacenters);
    }

    public static string[] Datacenters => ["east", "west", "north"];

    public string? ConsulToken { get; set; }

    private string ClientConfiguration => silos.ClientConfigurationOf("east");

    /// <summary>Unpacks an archive that <c>freeze.sh</c> has made into the folder. No silo runs yet.</summary>
    public static async Task<FrozenSystem> UnpackAsync(string archive, string folder)
    {
        await using (var tar = new GZipStream(File.OpenRead(archive), CompressionMode.Decompress))
        {
            await TarFile.ExtractToDirectoryAsync(tar, folder, overwriteFiles: false);
        }

        var system = new FrozenSystem(folder, Datacenters);
        await system.RunOfflineAsync(["certs", "init", .. Datacenters]);
        system.Configure(await LoadDatabaseAsync(Path.Combine(folder, "north.sql")));
        return system;
    }

    /// <summary>A new system of one silo without any data, as after a disaster.</summary>
    public static FrozenSystem CreateEmpty(string folder)
    {
        var system = new FrozenSystem(Directory.CreateDirectory(folder).FullName, ["east"]);
        system.silos.Configure(["default"], 2, adjustClient: static client => client["MultiDc"]!["DefaultTimeout"] = "00:01:00");
        return system;
    }

    public Task StartAsync(params string[] datacenters) => Task.WhenAll(datacenters.Select(name => StartSiloAsync(silos[name])));

    public void Kill() => silos.Dispose();

    /// <summary>Runs a command of <c>multidc</c> as an administrator in east, and returns the lines of its output.</summary>
    public Task<string[]> RunAsync(params string[] command) =>
        RunOfflineAsync([.. command, "--config", ClientConfiguration, "--timeout", "120"]);

    public Task<string[]> RunOfflineAsync(params string[] command) =>
        LinesOfAsync(new(TestProcess.Dotnet, [SiloProgram, .. command]) { Folder = folder }, "");

    public Task<string[]> ListKeysAsync(IEnumerable<string> keyspaces) => RunDataProgramAsync(["keys", .. keyspaces], []);

    public Task<string[]> StoreFactsAsync(string name) => RunDataProgramAsync(["store", name], []);

    public Task<string[]> ReadFactsAsync(string[] facts) => RunDataProgramAsync(["read"], facts);

    public void Dispose() => silos.Dispose();

    private static async Task<string[]> LinesOfAsync(TestProcess process, string input) =>
        (await process.RunAsync(input)).EnsureSuccess().Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    // North has no dump if it has never started.
    private static async Task<string> LoadDatabaseAsync(string dump)
    {
        var server = await PostgresServer.SharedAsync();
        var database = await server.CreateDatabaseAsync(withSchema: !File.Exists(dump));
        if (File.Exists(dump))
        {
            await server.PsqlAsync(database, $"\\include '{dump}'");
            await server.PsqlAsync(database, $"\\include '{Repository.PathOf("infra", "postgres", "02-orleans.sql")}'");
            await server.PsqlAsync(database, "SELECT multidc.nothing_was_lost()");
        }

        return server.ConnectionString(database);
    }

    private void Configure(string postgres)
    {
        silos.Configure(["default"], 2, ConfigureSilo, client =>
        {
            client["MultiDc"]!["Tls"] = TlsOf("admin");
            client["MultiDc"]!["DefaultTimeout"] = "00:01:00";
        });

        void ConfigureSilo(SiloProcess silo, JsonObject json)
        {
            json["MultiDc"]!["Tls"] = TlsOf(silo.Datacenter);
            json["MultiDc"]!["Access"] = new JsonObject { ["Mode"] = "Enforce", ["Administrators"] = new JsonArray("admin") };
            json["MultiDc"]!["AvoidDegradedSilos"] = false;
            if (silo.Datacenter == "east")
            {
                json["ConsulApi"] = new JsonObject { ["Address"] = "127.0.0.1:0" };
            }
            else if (silo.Datacenter == "north")
            {
                json["Silo"]!["Store"] = "Postgres";
                json["Silo"]!["Postgres"] = postgres;
            }
        }

        JsonObject TlsOf(string name) => new()
        {
            ["CaFile"] = Path.Combine(folder, "certs", "ca.pem"),
            ["CertificateFile"] = Path.Combine(folder, "certs", $"{name}.pem"),
        };
    }

    private async Task StartSiloAsync(SiloProcess silo)
    {
        silo.Start([TestProcess.Dotnet, SiloProgram, "run", "--config"]);
        await HearAsync(silo, "serves on gateway");
        if (silo.Datacenter == "east" && silos.Silos.Count > 1)
        {
            consulAddress = await HearAsync(silo, "Consul's API is at ");
        }
    }

    /// <summary>Waits until the silo has printed the text, and returns the rest of that line.</summary>
    private static async Task<string> HearAsync(SiloProcess silo, string text)
    {
        using var limit = new CancellationTokenSource(StartLimit);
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

    private Task<string[]> RunDataProgramAsync(string[] command, string[] input) => LinesOfAsync(
        new(TestProcess.Dotnet, [DataProgram, ClientConfiguration, .. command])
        {
            Environment = { ["CONSUL_HTTP_ADDR"] = consulAddress, ["CONSUL_HTTP_TOKEN"] = ConsulToken },
        },
        string.Concat(input.Select(static line => line + "\n")));
}
