using MultiDc.Host.Tests.Running;
using MultiDc.Testing.Certificates;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Postgres;

namespace MultiDc.Host.Tests.Outages;

/// <summary>Three datacenters of one silo process each, with TLS and permissions, and a fourth one that can be added.</summary>
internal sealed class OutageSystem(bool usesPostgres) : IAsyncDisposable
{
    public const string Newcomer = "dc4";

    private const string Key = "0123456789abcdef0123456789abcdef";

    // Commands get a much longer timeout, so one that waits for an absent datacenter fails the test.
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(4);
    private static readonly string[] All = ["dc1", "dc2", "dc3", Newcomer];

    private readonly TemporaryFolder folder = new();
    private readonly TestCertificates certificates = new("outage");
    private readonly Dictionary<string, FreePorts> ports = All.ToDictionary(static name => name, static _ => FreePorts.Find());
    private readonly Dictionary<string, string> databases = [];
    private readonly SortedDictionary<string, RunningProcess> running = new(StringComparer.Ordinal);

    private string Admin => field ??= certificates.OfClient("admin");

    public string GatewayOf(string datacenter) => $"127.0.0.1:{ports[datacenter].Gateway}";

    public string BackupFolder => folder.File("backup");

    public string File(string name, string text) => folder.File(name, text);

    /// <summary>Puts a user's certificate where <c>app create</c> looks for one from a company's CA.</summary>
    public void AddCertificate(string user)
    {
        Directory.CreateDirectory(folder.File("certs"));
        System.IO.File.Copy(certificates.OfClient(user), folder.File($"certs/{user}.pem"));
    }

    public async Task FoundAsync()
    {
        foreach (var datacenter in All[..3])
        {
            await StartAsync(datacenter);
        }

        await RunUntilDoneAsync("status", "--wait", "safe");
    }

    public async Task StartAsync(string datacenter)
    {
        var known = datacenter == Newcomer ? All : All[..3];
        string[] settings =
        [
            .. known.Select(static (name, i) => $"MultiDc:Datacenters:{i}:Name={name}"),
            .. known.Select((name, i) => $"MultiDc:Datacenters:{i}:Gateways:0={GatewayOf(name)}"),
            .. await StoreOfAsync(datacenter),
            $"MultiDc:Datacenter={datacenter}", $"Silo:Name={datacenter}/silo", $"MultiDc:SiloKey={Key}",
            "MultiDc:TickInterval=00:00:00.100", "MultiDc:Access:Mode=Enforce", "MultiDc:Access:Administrators:0=admin",
            $"MultiDc:Tls:CaFile={certificates.CaFile}", $"MultiDc:Tls:CertificateFile={certificates.OfSilos(datacenter)}",
        ];
        string[] arguments = [RealCommand.Assembly, "run", .. RunningSilo.Settings(ports[datacenter], folder.File(datacenter), settings)];
        running[datacenter] = new TestProcess(TestProcess.Dotnet, arguments) { Folder = folder.Path, Limit = 5 * Limit }.Start();
    }

    /// <summary>Kills a datacenter, and waits until the others have noticed.</summary>
    public async Task KillAsync(string datacenter)
    {
        running.Remove(datacenter, out var silo);
        await silo!.DisposeAsync();
        await RunUntilAsync(result => result.Error.Contains($"no silo of datacenter {datacenter} answers"), "balance", datacenter);
    }

    /// <summary>Runs a command as the administrator, who knows the gateways of the first three datacenters.</summary>
    public async Task<CommandResult> TryAsync(params string[] command)
    {
        var at = Array.IndexOf(command, "--") is >= 0 and var dashes ? dashes : command.Length;
        string[] connection =
        [
            .. All[..3].SelectMany(name => new[] { "--gateway", $"{name}={GatewayOf(name)}" }),
            "--datacenter", running.Keys.First(), "--ca", certificates.CaFile, "--identity", Admin, "--timeout", "1h",
        ];
        string[] arguments = [.. command[..at], .. connection, .. command[at..]];
        if (command[0] == "lock")
        {
            // It reaps all children of its process, which here would include the silos.
            var locked = await new TestProcess(TestProcess.Dotnet, [RealCommand.Assembly, .. arguments]) { Limit = Limit }.RunAsync();
            return new(locked.ExitCode, locked.Output, locked.Error);
        }

        var ended = RealCommand.RunAsync(folder.Path, arguments);
        Assert.True(await Task.WhenAny(ended, Task.Delay(Limit)) == ended, $"'multidc {string.Join(' ', command)}' hangs\n{Logs()}");
        var (exitCode, output, error) = await ended;
        return new(exitCode, output, error);
    }

    public async Task<CommandResult> RunAsync(params string[] command)
    {
        var result = await RunUntilAsync(static result => !result.IsTransient, command);
        Assert.True(result.ExitCode == 0, $"'multidc {string.Join(' ', command)}' failed: {result}\n{Logs()}");
        return result;
    }

    /// <summary>For orders that silos refuse while an earlier change is settling.</summary>
    public Task<CommandResult> RunUntilDoneAsync(params string[] command) => RunUntilAsync(static result => result.ExitCode == 0, command);

    public Task<CommandResult> RunUntilAsync(Func<CommandResult, bool> isExpected, params string[] command) =>
        Poll.UntilAsync($"multidc {string.Join(' ', command)}", () => TryAsync(command), isExpected, static result => $"{result}", Limit);

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(running.Values.Select(static silo => silo.DisposeAsync().AsTask()));
        certificates.Dispose();
        folder.Dispose();
    }

    private string Logs() => string.Join("\n====\n", running.Values.Select(static silo => silo.All));

    private async Task<string[]> StoreOfAsync(string datacenter)
    {
        if (!usesPostgres)
        {
            return [];
        }

        if (!databases.TryGetValue(datacenter, out var database))
        {
            var server = await PostgresServer.SharedAsync();
            databases[datacenter] = database = server.ConnectionString(await server.CreateDatabaseAsync());
        }

        return ["Silo:Store=Postgres", $"Silo:Postgres={database}"];
    }
}

internal sealed record CommandResult(int ExitCode, string Out, string Error)
{
    /// <summary>True if nothing has happened because of an election, or because a datacenter does not know a new keyspace yet.</summary>
    public bool IsTransient => ExitCode == 5 || Error.Contains("there is no keyspace");
}
